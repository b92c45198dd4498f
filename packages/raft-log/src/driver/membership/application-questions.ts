import type { NodeId } from '@lockstep/kernel';
import type { PendingReads } from '../cluster/pending-reads.ts';
import type { DriverContext } from '../context.ts';
import type { PeerRequests } from './peer-requests.ts';

/**
 * Answers the application's questions on this member; null declines one. `asLeader`: this member leads, and a majority
 * has confirmed it since the question arrived. A rejection ends the process.
 */
export type AnswerQuestion = (question: unknown, asLeader: boolean) => Promise<unknown>;

/**
 * The answer, or why there is none. `no-leader`: no leader is known. `silent`: the member has not replied in time.
 * `declined`: it has replied that it has no answer, or that it does not lead.
 */
export type QuestionOutcome = { readonly answer: unknown } | 'no-leader' | 'silent' | 'declined';

export type MemberQuestions = Pick<ApplicationQuestions, 'onQuestion' | 'askLeader' | 'ask'>;

/** A question as it is sent between members. */
export interface ApplicationQuestion {
  /** The type's name on the wire, which released versions expect. */
  readonly type: 'own';
  readonly question: unknown;
  readonly leader: boolean;
}

/** The leader may have to ask other members before it answers. */
const leaderMs = 3000;
const memberMs = 1000;

/**
 * Questions that the application sends between members as JSON: infrequent ones, for operators. This package does not
 * interpret them.
 */
export class ApplicationQuestions {
  readonly #context: DriverContext;
  readonly #requests: PeerRequests;
  readonly #reads: PendingReads;
  #answer: AnswerQuestion | null = null;

  constructor(context: DriverContext, requests: PeerRequests, reads: PendingReads) {
    this.#context = context;
    this.#requests = requests;
    this.#reads = reads;
  }

  /** Sets the function that answers questions on this member. Without one, it declines all. */
  onQuestion(answer: AnswerQuestion): void {
    this.#answer = answer;
  }

  /** Asks the leader, which may be this member. */
  async askLeader(question: unknown): Promise<QuestionOutcome> {
    const leader = this.#context.raft?.leader ?? null;
    if (leader === null) return 'no-leader';
    const asked: ApplicationQuestion = { type: 'own', question, leader: true };
    const isLocal = leader === this.#context.options.node;
    return outcomeOf(await (isLocal ? this.serve(asked) : this.#requests.ask(leader, asked, leaderMs)));
  }

  /** Asks another member, whether or not it leads. */
  async ask(member: NodeId, question: unknown, timeoutMs: number = memberMs): Promise<QuestionOutcome> {
    const asked: ApplicationQuestion = { type: 'own', question, leader: false };
    return outcomeOf(await this.#requests.ask(member, asked, timeoutMs));
  }

  /** Returns the reply to a question as it is sent: null declines it. */
  async serve({ question, leader }: ApplicationQuestion): Promise<unknown> {
    if (leader && !(await this.#reads.confirm())) return null;
    return (await this.#answer?.(question, leader)) ?? null;
  }
}

function outcomeOf(reply: unknown): QuestionOutcome {
  if (reply === undefined) return 'silent';
  return reply === null ? 'declined' : { answer: reply };
}
