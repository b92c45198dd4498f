import type { NodeId } from '@lockstep/kernel';
import type { PendingReads } from '../cluster/pending-reads.ts';
import type { DriverContext } from '../context.ts';
import type { PeerRequests } from './peer-requests.ts';

/**
 * Answers the application's questions on this member. `asLeader`: this member leads, and a majority has confirmed it
 * since the question arrived.
 */
export type AnswerQuestion = (question: unknown, asLeader: boolean) => Promise<unknown>;

/**
 * Questions that the application sends between members as JSON: infrequent ones, for operators. This package does not
 * interpret them. No promise rejects.
 */
export interface MemberQuestions {
  /**
   * Sets the function that answers questions on this member; it must not reject. Without one, questions get no answer.
   */
  onQuestion(answer: AnswerQuestion): void;
  /** Asks the leader, which may be this member. Null: no leader has answered. */
  askLeader(question: unknown): Promise<{ readonly by: NodeId; readonly answer: unknown } | null>;
  /** Asks another member, whether or not it leads. Null: it has not answered in time, by default a second. */
  ask(member: NodeId, question: unknown, timeoutMs?: number): Promise<unknown>;
}

/** A question as it is sent between members. */
export interface ApplicationQuestion {
  /** Released versions expect this name. */
  readonly type: 'own';
  readonly question: unknown;
  readonly leader: boolean;
}

/** The leader may have to ask other members before it answers. */
const leaderMs = 3000;
const memberMs = 1000;

/** Sends the application's questions to the leader or to any member, and answers those of other members. */
export class ApplicationQuestions implements MemberQuestions {
  readonly #context: DriverContext;
  readonly #requests: PeerRequests;
  readonly #reads: PendingReads;
  #answer: AnswerQuestion | null = null;

  constructor(context: DriverContext, requests: PeerRequests, reads: PendingReads) {
    this.#context = context;
    this.#requests = requests;
    this.#reads = reads;
  }

  onQuestion(answer: AnswerQuestion): void {
    this.#answer = answer;
  }

  async askLeader(question: unknown): Promise<{ readonly by: NodeId; readonly answer: unknown } | null> {
    const { node } = this.#context.options;
    const leader = this.#context.raft?.leader ?? null;
    if (leader === null) return null;
    const asked: ApplicationQuestion = { type: 'own', question, leader: true };
    const answer = leader === node ? await this.serve(asked) : await this.#ask(leader, asked, leaderMs);
    return answer === null ? null : { by: leader, answer };
  }

  ask(member: NodeId, question: unknown, timeoutMs: number = memberMs): Promise<unknown> {
    return this.#ask(member, { type: 'own', question, leader: false }, timeoutMs);
  }

  /**
   * Answers another member's question. Null: the question is for the leader and this member does not lead, or there is
   * no answer.
   */
  async serve({ question, leader }: ApplicationQuestion): Promise<unknown> {
    if (leader && !(await this.#reads.confirm())) return null;
    return (await this.#answer?.(question, leader)) ?? null;
  }

  async #ask(to: NodeId, question: ApplicationQuestion, timeoutMs: number): Promise<unknown> {
    return (await this.#requests.ask(to, question, timeoutMs)) ?? null;
  }
}
