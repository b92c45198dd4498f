import type { ConnectionProgress } from '../dispatch/connection-progress.ts';
import type { ConsumerNode, OpenGrant } from '../dispatch/consumer.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { ProposalSequenceView } from '../../state/nodes/proposal-sequence-state.ts';
import type { RefusedSessions } from '../../protocol/refused-sessions.ts';
import type {
  AttachedConsumer,
  ConsumerKey,
  MasterMessage,
  NodePressure,
  SessionKey,
} from '../../protocol/messages.ts';
import type { Timers } from '../../time/timers.ts';
import type { Task } from '../scheduler.ts';
import { DeliveryCap } from './delivery-cap.ts';
import { FastProducer } from './fast-producer.ts';
import { TopicPublisher } from '../topics/topic-publisher.ts';

/**
 * The master's state for one *epoch* of a node, which is the life of one of its processes. Created when the node first
 * attaches, kept while it is detached, and discarded when its lease expires.
 *
 * It is mostly a record that other parts write. The fields stand in groups, each with the part that writes it. The class
 * itself collects the deliveries of a turn. For example, the dispatcher calls `deliver` for the messages at the
 * positions 7 and 8. At the end of the turn, `collectMessages` makes one `deliver` message of both. Had a timeout taken
 * 7 back in between (`revoke`), the node would get the notice of that, and then only 8.
 */
export class AttachedNode implements ConsumerNode {
  readonly node: string;
  readonly epoch: number;

  // The connection to the node: `Attachments` sets `isAttached`.
  isAttached = false;
  /** Set while the master restores the consumers that the node has reported, if that takes more than one turn. */
  restoring: { readonly consumers: readonly AttachedConsumer[]; readonly task: Task } | null = null;

  // The commands of the node's clients, which the node numbers consecutively: see `SequenceProposals`.
  /** Number of the last command that was proposed; that command is applied or in flight. */
  number: number;
  /** The sessions of which a command was refused, including refusals that are not committed yet. */
  readonly refused: RefusedSessions;
  /**
   * By session, the number of the last non-persistent SEND that an earlier master has confirmed before its commit. The
   * node reports these numbers when it attaches. Emptied when the node detaches.
   */
  readonly receipted: Map<SessionKey, number> = new Map();
  readonly fastProducer: FastProducer = new FastProducer();
  /** The node's topic messages that have not reached all nodes yet. */
  readonly publisher: TopicPublisher = new TopicPublisher();

  // The node's consumers: see `NodeConsumers`. They stay while the node is detached, but get no deliveries.
  readonly consumers: Map<ConsumerKey, DispatchConsumer> = new Map();
  /** By session, how far its client has worked through its deliveries. The acknowledgement timeouts depend on that. */
  readonly connections: Map<SessionKey, ConnectionProgress> = new Map();
  /**
   * A subscription that pulls gets messages only after its client has asked for them. These are the requests that are
   * still open, by `ConsumerRequest.pull`.
   */
  readonly grants: Map<number, OpenGrant> = new Map();
  /** Stops the deliveries to the node's consumers while they hold too many messages together. */
  readonly freeze: DeliveryCap;
  /** The node has reported that it is too short of memory for new consumers. */
  refusesConsumers = false;

  // A *registration* says in the log that the node's clients may hold messages of a queue: see `NodeRegistrations`.
  /** By registration, the number of the node's consumers that need it. No number is 0. */
  readonly neededRegistrations: Map<string, number> = new Map();
  /**
   * For each registration, how many changes are in flight, and whether the last change sets or removes the
   * registration.
   */
  readonly registrationsInFlight: Map<string, { count: number; on: boolean }> = new Map();

  // What the node gets at the end of this turn.
  /** The deliveries of this turn, as the columns of the next `deliver` message. Invariant: all four have one length. */
  #consumers: ConsumerKey[] = [];
  #positions: number[] = [];
  #sizes: number[] = [];
  #counts: number[] = [];
  /** The messages of this turn which tell the node that a timeout has taken deliveries back. They precede `deliver`. */
  #notices: MasterMessage[] = [];

  /** `sequence`: all proposed commands of the sequence must be applied. */
  constructor({ node, epoch, number, refused }: ProposalSequenceView, deliveriesMax: number, timers: Timers) {
    this.node = node;
    this.epoch = epoch;
    this.number = number;
    this.refused = new Map(refused);
    this.freeze = new DeliveryCap(deliveriesMax, this.consumers, timers);
  }

  /** Whether a command or a topic message of the session was refused. */
  isRefused(session: SessionKey): boolean {
    return this.refused.has(session) || this.publisher.isRefused(session);
  }

  setPressure({ freezesWindows, refusesConsumers }: NodePressure): void {
    this.freeze.setRequested(freezesWindows);
    this.refusesConsumers = refusesConsumers;
  }

  /** `registrations`: those that the consumer needs. `remove` must get the same. */
  add(consumer: DispatchConsumer, registrations: readonly string[]): void {
    this.consumers.set(consumer.key, consumer);
    for (const registration of registrations)
      this.neededRegistrations.set(registration, (this.neededRegistrations.get(registration) ?? 0) + 1);
  }

  remove(consumer: DispatchConsumer, registrations: readonly string[]): void {
    this.consumers.delete(consumer.key);
    for (const registration of registrations) {
      const left = (this.neededRegistrations.get(registration) ?? 1) - 1;
      if (left > 0) this.neededRegistrations.set(registration, left);
      else this.neededRegistrations.delete(registration);
    }
  }

  /** `counts`: the message's number of deliveries and its flags (`message-chunk.ts`). */
  deliver(consumer: ConsumerKey, position: number, size: number, counts: number): void {
    this.freeze.noteDelivery();
    this.#consumers.push(consumer);
    this.#positions.push(position);
    this.#sizes.push(size);
    this.#counts.push(counts);
  }

  /**
   * Tells the node that a timeout has taken back the consumer's deliveries: all, or those at the positions `only`.
   * `applied`: the position of the entry that returns them. Deliveries of this turn that are void already are not sent.
   */
  revoke(consumer: ConsumerKey, applied: number, only?: readonly number[]): void {
    const consumers = this.#consumers;
    const positions = this.#positions;
    const lost = only && new Set(only);
    const isKept = (_: number, index: number): boolean =>
      consumers[index] !== consumer || lost?.has(positions[index]!) === false;
    this.#consumers = consumers.filter(isKept);
    this.#positions = this.#positions.filter(isKept);
    this.#sizes = this.#sizes.filter(isKept);
    this.#counts = this.#counts.filter(isKept);
    if (only === undefined) this.notify({ type: 'revoked', consumer, applied });
    else this.notify({ type: 'revokedSome', consumer, applied, positions: only });
    // A delivery that is not sent has still used up the grant of a pull, so the node must learn that its grant has
    // ended.
    const pull = this.consumers.get(consumer)?.pull;
    if (pull && this.#consumers.length < consumers.length)
      this.notify({ type: 'grantEnded', pull: pull.key, applied, isEmpty: false, reason: null });
  }

  /** Sends a message about the node's consumers, ahead of this turn's deliveries. */
  notify(message: MasterMessage): void {
    this.#notices.push(message);
  }

  /** Ends the turn: appends the collected deliveries to `messages`. */
  collectMessages(applied: number, messages: MasterMessage[]): void {
    if (this.#notices.length > 0) for (const message of this.#notices.splice(0)) messages.push(message);
    if (this.#positions.length > 0) {
      const consumers = this.#consumers;
      const positions = this.#positions;
      messages.push({ type: 'deliver', applied, consumers, positions, sizes: this.#sizes, counts: this.#counts });
      this.#clear();
    }
    this.publisher.collectResults(messages);
  }

  /**
   * Handles a detached node. Deliveries that were not sent yet are dropped. Their messages stay assigned to the node's
   * consumers until the node attaches and reports what these consumers hold.
   */
  detach(): void {
    this.isAttached = false;
    this.freeze.stop();
    this.publisher.detach();
    this.receipted.clear();
    this.#notices = [];
    for (const grant of this.grants.values()) grant.end();
    this.#clear();
    for (const consumer of this.consumers.values()) consumer.dispatch.line.stop(consumer);
  }

  #clear(): void {
    this.#consumers = [];
    this.#positions = [];
    this.#sizes = [];
    this.#counts = [];
  }
}
