import { encodeText, headroomBodyBytesMin } from '@lockstep/kernel';
import { withTimestamp } from '../../model/attributes.ts';
import { markIfDated } from '../../model/dated-expiry.ts';
import { attributesBytesMax } from '../../model/commands/attributes.ts';
import { writeStoredMessage } from '../../model/commands/encoder.ts';
import { commandType } from '../../model/commands/format.ts';
import { writeTemporaryOwner, writeSequencedHead } from '../../model/commands/sequence-encoder.ts';
import { isComposite, splitComposite } from '../../model/destinations/composite.ts';
import { addAmount, subtractAmount } from '../../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import { Fifo } from '../../model/fifo.ts';
import type { NewMessage } from '../../model/requests.ts';
import { copyMessage } from '../../model/copy-bytes.ts';
import { CommandArena } from './command-arena.ts';
import type { EdgeContext } from '../edge-context.ts';
import { PendingPublications } from '../topics/pending-publications.ts';
import type { PendingPublication, PublishRequest } from '../topics/pending-publications.ts';
import type { PendingSettlements } from '../queues/queue-subscription.ts';
import type { EdgeSession, PendingTopicSend } from '../sessions/edge-session.ts';
import type { Sent, TopicPublication } from '../sessions/send-routing.ts';
import type { BranchOrder } from '../../model/branches.ts';

/** Maximum size of the other fields of a message command: version, types and six numbers. */
const messageHeadBytesMax = 64;

/** Returns the maximum size in bytes of the command that sends a message. */
export function messageCommandBytesMax(destination: string, { attributes, headerBlock, body }: NewMessage): number {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  const nameBytesMax = 3 * destination.length;
  return messageHeadBytesMax + attributesBytesMax(attributes) + nameBytesMax + headerBlock.length + body.length;
}

/**
 * The session key of commands that belong to no session. No session has this key, so the refusal of a session's
 * commands never includes such a command.
 */
const noSession = 0;

const noBody = new Uint8Array(0);

/** Maximum number of messages that share a timestamp, so that it stays accurate in a long turn. */
const runLengthMax = 64;

/** An encoded command: a message, or a change of the owners of temporary queues. */
interface CommandProposal {
  readonly type: 'command';
  readonly number: number;
  /** Null: no client waits for an answer. */
  readonly session: EdgeSession | null;
  readonly bytes: Uint8Array;
  /** What the message adds to `queueAmounts`; null: the command is not counted there. */
  readonly counted: { readonly destination: string; readonly size: number } | null;
}

/** Settlements of a turn, which share one number. */
interface SettleProposal {
  readonly type: 'settle';
  readonly number: number;
  readonly groups: readonly PendingSettlements[];
  /** The session of each request that it answers. */
  readonly sessions: readonly EdgeSession[];
  /** No client waits for the answer. */
  readonly canWait: boolean;
}

/** A transaction. Each part has a number, and `number` is that of its end. */
interface CommitProposal {
  readonly type: 'commit';
  readonly number: number;
  readonly session: EdgeSession;
  readonly parts: readonly CommandProposal[];
  readonly groups: readonly PendingSettlements[];
  /** Published if the transaction is accepted. */
  readonly topicSends: readonly PendingTopicSend[];
  readonly branch: BranchOrder | undefined;
}

export type Proposal = CommandProposal | SettleProposal | CommitProposal;

/** The encoded name of a destination, and the time to live that its policy sets. */
interface SendTerms {
  readonly destination: string;
  readonly name: Uint8Array;
  readonly timeToLiveMs: number;
}

/** Consecutive messages of a session in one turn, with the same destination. They share a timestamp. */
interface MessageRun {
  readonly session: EdgeSession;
  readonly terms: SendTerms;
  readonly timestampMs: number;
  length: number;
}

/**
 * The node's proposals, numbered without gaps. Each is encoded once, sent, and kept until this node has applied its
 * outcome, so that it can be sent again to the next master. Topic messages have their own number series and are kept
 * until the master has published them.
 */
export class ProposalSequence {
  readonly publications: PendingPublications;
  /** The messages in flight by queue, counted while any queue has a limit. `RequestGate` adds those that it holds. */
  readonly queueAmounts: QueueAmounts = new Map();
  /** The present master has accepted the numbers up to this one for its log. */
  accepted = 0;
  readonly #context: EdgeContext;
  readonly #arena = new CommandArena();
  #inFlight = new Fifo<Proposal>();
  #epoch = 0;
  #lastNumber = 0;
  #messageBytes = 0;
  /** The terms of the last message's destination. Producers usually repeat their destination. */
  #terms: SendTerms | null = null;
  #run: MessageRun | null = null;
  /** True if a client has begun to wait for `accepted` in this turn. */
  #asksAccepted = false;

  constructor(context: EdgeContext) {
    this.#context = context;
    this.publications = new PendingPublications(context);
  }

  /** 0: no sequence is open. */
  get epoch(): number {
    return this.#epoch;
  }

  get lastNumber(): number {
    return this.#lastNumber;
  }

  /** Number of proposals in flight. */
  get size(): number {
    return this.#inFlight.size;
  }

  /** Whether this node has applied the outcome of its proposals up to that number. */
  hasCompleted(number: number): boolean {
    return (this.#inFlight.peek()?.number ?? Infinity) > number;
  }

  /** Size of the messages in flight: commands not applied here, and topic messages not acknowledged by the master. */
  get messageBytes(): number {
    return this.#messageBytes + this.publications.bytes;
  }

  /** Starts another epoch (0: none) whose numbers up to `last` are complete. Nothing is in flight. */
  begin(epoch: number, last: number): void {
    this.#epoch = epoch;
    this.#lastNumber = last;
    this.#messageBytes = this.accepted = 0;
    this.#inFlight = new Fifo();
    this.publications.clear();
    this.#arena.clear();
    this.queueAmounts.clear();
  }

  /** Returns the number of the command. */
  proposeMessage(session: EdgeSession, destination: string, message: NewMessage): number {
    this.#propose(this.#encode(commandType.enqueue, session, destination, message));
    return this.#lastNumber;
  }

  /**
   * Proposes that an owner of temporary queues is connected or (`on` false) gone. `session` null: no client waits for
   * an answer, and the refusal of a session's requests does not affect the command.
   */
  proposeOwner(session: EdgeSession | null, owner: string, on: boolean): void {
    const name = encodeText(owner);
    const out = this.#arena.begin(messageHeadBytesMax + name.length);
    writeSequencedHead(out, this.#epoch, ++this.#lastNumber, commandType.temporary);
    writeTemporaryOwner(out, on, name);
    this.#propose(this.#toProposal(this.#arena.end(), session, null));
  }

  /** Returns the number of the command. */
  settle(groups: readonly PendingSettlements[], sessions: readonly EdgeSession[], canWait: boolean): number {
    this.#propose({ type: 'settle', number: ++this.#lastNumber, groups, sessions, canWait });
    return this.#lastNumber;
  }

  commit(
    session: EdgeSession,
    sends: readonly Sent[],
    groups: readonly PendingSettlements[],
    toTopics: readonly TopicPublication[],
    branch?: BranchOrder,
  ): void {
    const topicSends = this.copyTopicSends(session, toTopics);
    const parts = sends.map(({ destination, message }) =>
      this.#encode(commandType.transactionPart, session, destination, message),
    );
    this.#propose({ type: 'commit', number: ++this.#lastNumber, session, parts, groups, topicSends, branch });
  }

  /**
   * If the last proposal is a settlement that waits for the next disk write, ends that wait. It proposes an empty
   * settlement that cannot wait, so the master writes both settlements at once.
   */
  expedite(): void {
    const last = this.#inFlight.at(this.size - 1);
    if (last?.type === 'settle' && last.canWait) this.settle([], [], false);
  }

  /** Asks the master at the end of the turn how far it has accepted the commands. */
  askAccepted(): void {
    this.#asksAccepted = true;
  }

  /** The master has accepted the commands up to `number` for its log. Answers the `EarlySend`s among them. */
  handleAccepted(number: number, effects: BrokerEffect[]): void {
    let first = this.size;
    while (first > 0 && this.#inFlight.at(first - 1)!.number > this.accepted) first--;
    this.accepted = number;
    for (let i = first; i < this.size; i++) {
      const proposal = this.#inFlight.at(i)!;
      if (proposal.type === 'command') proposal.session?.answerAccepted(number, effects);
    }
  }

  /** See `Edge.handlePolicyChange`. */
  handlePolicyChange(): void {
    this.#terms = null;
  }

  endTurn(): void {
    if (this.#asksAccepted) this.#context.outbox.send({ type: 'askAccepted' });
    this.#asksAccepted = false;
    this.#run = null;
  }

  /** Removes and returns the oldest proposal if its number is at most `through`. The bytes of its commands become void. */
  take(through: number): Proposal | null {
    const first = this.#inFlight.peek();
    if (first === undefined || first.number > through) return null;
    this.#inFlight.shift();
    if (first.type === 'command') this.#release(first);
    else if (first.type === 'commit') for (const part of first.parts) this.#release(part);
    return first;
  }

  /** Publishes a topic message, whose bytes must not change. */
  publish(send: PendingTopicSend, request: PublishRequest): void {
    this.#sendPublication(this.publications.add(this.#epoch, this.#lastNumber, send, request));
  }

  /** Copies the messages for topics. Topics that receive the same message share one copy. */
  copyTopicSends(
    { key: from, client: sender }: EdgeSession,
    sends: readonly TopicPublication[],
  ): readonly PendingTopicSend[] {
    const timestampMs = this.#context.options.wallMs();
    let copied: NewMessage | null = null;
    let copy: NewMessage | null = null;
    return sends.map(({ destination, message, part }) => {
      if (copy === null || message !== copied) copy = copyMessage(message);
      copied = message;
      const attributes = withTimestamp(message.attributes, timestampMs, this.#timeToLiveOf(destination));
      const marked = attributes?.expiresAtMs ? markIfDated(copy, attributes) : copy;
      const stamped = attributes === copy.attributes ? copy : { ...marked, attributes };
      return { from, sender, part, stored: 0, destination, timestampMs, message: stamped };
    });
  }

  /**
   * Sends everything in flight from number `from` on again, and the topic messages that the master has not published,
   * in their original order.
   */
  resendFrom(from: number): void {
    this.#arena.preventReuse();
    const publications = this.publications.takeForResend();
    this.#reportSessions(from, publications);
    let published = 0;
    const publishBefore = (number: number): void => {
      for (; published < publications.length && publications[published]!.after < number; published++)
        this.#sendPublication(publications[published]!);
    };
    for (let i = 0; i < this.size; i++) {
      const proposal = this.#inFlight.at(i)!;
      if (proposal.number < from) continue;
      publishBefore(proposal.number);
      // A session may have been refused since the first transmission, so the original `lastCompleted` is unknown. 0 is always
      // a safe lower bound.
      this.#send(proposal.type === 'settle' ? { ...proposal, canWait: false } : proposal, 0);
    }
    publishBefore(Infinity);
  }

  /**
   * Tells a new master two things that the log does not show. If a session has a gap, such as a refused topic message,
   * the master must refuse its requests in flight. If a session's SENDs from number `from` on already have their
   * RECEIPT, because the previous master has accepted them (`EarlySend`), the new master must accept them too.
   */
  #reportSessions(from: number, publications: readonly PendingPublication[]): void {
    const { outbox } = this.#context;
    const sessions = new Set<EdgeSession | null>(publications.map(({ request }) => request.session));
    for (let i = 0; i < this.size; i++) {
      const proposal = this.#inFlight.at(i)!;
      if (proposal.type !== 'settle') sessions.add(proposal.session);
    }
    for (const session of sessions) {
      if (session === null) continue;
      if (session.continuity === 'gap') outbox.send({ type: 'refusedSession', session: session.key });
      if (session.lastReceipted >= from)
        outbox.send({ type: 'receipted', session: session.key, number: session.lastReceipted });
    }
  }

  #propose(proposal: Proposal): void {
    this.#inFlight.push(proposal);
    this.#send(proposal, this.#inFlight.peek()!.number - 1);
  }

  #send(proposal: Proposal, lastCompleted: number): void {
    const { outbox } = this.#context;
    const { number } = proposal;
    if (proposal.type === 'command') {
      outbox.propose(number, lastCompleted, proposal.bytes, proposal.session?.key ?? noSession);
    } else if (proposal.type === 'settle') {
      outbox.send({ type: 'settle', number, groups: proposal.groups, canWait: proposal.canWait });
    } else {
      const { key: session, client: sender } = proposal.session;
      const commands = proposal.parts.map(({ bytes }) => bytes);
      const { groups, branch } = proposal;
      const first = number - commands.length;
      const commit = { type: 'commit', number: first, session, sender, lastCompleted, commands, groups } as const;
      outbox.send(branch === undefined ? commit : { ...commit, branch });
    }
  }

  #sendPublication({ number, stored, destination, timestampMs, message, from, sender }: PendingPublication): void {
    this.#context.outbox.send({ type: 'publish', number, stored, destination, timestampMs, message, from, sender });
  }

  /**
   * Returns the maximum time to live in milliseconds. For several destinations it is the shortest, because they share
   * one record.
   */
  #timeToLiveOf(destination: string): number {
    const { policyOf } = this.#context.options;
    if (!isComposite(destination)) return policyOf(destination).timeToLive;
    return Math.min(...splitComposite(destination).map((part) => policyOf(part).timeToLive));
  }

  #runOf(session: EdgeSession, destination: string): MessageRun {
    if (this.#terms?.destination !== destination) {
      const name = this.#context.names.bytesOf(destination);
      this.#terms = { destination, name, timeToLiveMs: this.#timeToLiveOf(destination) };
    }
    const terms = this.#terms;
    const run = this.#run;
    if (run?.session === session && run.terms === terms && ++run.length <= runLengthMax) return run;
    return (this.#run = { session, terms, timestampMs: this.#context.options.wallMs(), length: 1 });
  }

  /** Encodes a message with the next number. */
  #encode(
    type: typeof commandType.enqueue | typeof commandType.transactionPart,
    session: EdgeSession,
    destination: string,
    message: NewMessage,
  ): CommandProposal {
    const run = this.#runOf(session, destination);
    const { name, timeToLiveMs } = run.terms;
    const isDelayed = (message.attributes?.schedule?.delayMs ?? 0) > 0;
    const timestampMs = isDelayed ? this.#context.options.delayStartMs() : run.timestampMs;
    let attributes = withTimestamp(message.attributes, timestampMs, timeToLiveMs);
    if (attributes?.key?.action === 'remove')
      attributes = { ...attributes, key: { ...attributes.key, alwaysLeavesId: true } };
    const marked = attributes?.expiresAtMs ? markIfDated(message, attributes) : message;
    const { headerBlock, body } = message;
    const size = headerBlock.length + body.length;
    const isLarge = body.length >= headroomBodyBytesMin;
    const writtenBytes = isLarge ? headerBlock.length : size;
    const out = this.#arena.begin(messageHeadBytesMax + attributesBytesMax(attributes) + name.length + writtenBytes);
    writeSequencedHead(out, this.#epoch, ++this.#lastNumber, type);
    writeStoredMessage(out, name, timestampMs, isLarge ? { ...marked, body: noBody } : marked, attributes);
    const bytes = isLarge ? this.#arena.endWithBody(body) : this.#arena.end();
    if (!this.#context.options.hasQueueLimits()) return this.#toProposal(bytes, session, null);
    for (const queue of splitComposite(destination)) addAmount(this.queueAmounts, queue, 1, size);
    return this.#toProposal(bytes, session, { destination, size });
  }

  #toProposal(bytes: Uint8Array, session: EdgeSession | null, counted: CommandProposal['counted']): CommandProposal {
    this.#messageBytes += bytes.length;
    return { type: 'command', number: this.#lastNumber, session, bytes, counted };
  }

  #release({ bytes, counted }: CommandProposal): void {
    this.#messageBytes -= bytes.length;
    this.#arena.release();
    if (counted === null) return;
    for (const queue of splitComposite(counted.destination)) subtractAmount(this.queueAmounts, queue, counted.size);
  }
}
