import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeRelayed } from '../../model/commands/topics.ts';
import { Fifo } from '../../model/fifo.ts';
import type { Publication } from '../../protocol/messages.ts';
import type { EdgeConnection } from '../nodes/edge-connection.ts';
import type { TopicDispatcher } from './topic-dispatcher.ts';
import type { MasterPorts } from '../master-ports.ts';

/** A node that takes longer to confirm messages gets them through the log, and producers do not wait for it. */
export const confirmWaitMs = 200;

/** While no client waits, the nodes are asked at most this often, because each answer wakes two processes. */
export const confirmIntervalMs = 10;

interface Entry {
  /** Null: the nodes read the message from the log. */
  publication: Publication | null;
  /** The log entry that must be applied first; 0: none. */
  position: number;
  /**
   * True if the nodes must have applied that entry too, because that entry has an earlier topic message, which they
   * deliver from the log.
   */
  readonly isBarrier: boolean;
}

/**
 * Brings topic messages to all nodes, in one order (ADR 0024). A message is complete when every node has confirmed it
 * over its channel, or when it is committed in the log, from which every node delivers it. A message that goes over the
 * channels is called *forwarded* here. Neither way overtakes the other: a message enters the log only behind all
 * incomplete messages, and a node handles a forwarded message only when it has applied the earlier messages from the
 * log. The messages are numbered from 1.
 *
 * A message passes three stages, each in the order of the numbers:
 *
 * 1. `add` or `store` appends it to `#entries`. If it must take the log, `#writeLog` proposes it, unless `store` has.
 * 2. `#release` *releases* it: it forwards the message, or finds its log entry applied.
 * 3. `#requestConfirmation` asks the nodes, and `flush` completes what they have confirmed.
 *
 * `#requireLog` moves all incomplete messages to the log: when a node is absent, late or newly attached, and before a
 * stored message.
 */
export class TopicDistribution {
  readonly #ports: MasterPorts;
  readonly #topicDispatcher: TopicDispatcher;
  /**
   * The messages after `#completed`. Invariants: `#completed` ≤ `#released` ≤ `last`, and `#logged` ≤ `last`. For
   * example, the messages 1 to 5 are forwarded and 1 to 3 confirmed, when a node becomes late. `#mustLog` rises to 5,
   * and `#released` falls back to 3, because 4 and 5 now count only once their entries are applied.
   */
  readonly #entries = new Fifo<Entry>();
  #completed = 0;
  /** The messages up to this number are forwarded or applied. */
  #released = 0;
  /** The messages up to this number are complete or proposed to the log. */
  #logged = 0;
  /** The messages up to this number can only be completed through the log. */
  #mustLog = 0;
  /** Position up to which a node must have applied the log before it handles the next forwarded message. */
  #barrier: number;
  /** Every attached node has been sent that position. */
  #isBarrierSent = false;
  /** Requests for confirmation that are younger than `confirmWaitMs`. */
  readonly #requests = new Fifo<{ readonly number: number; readonly sentMs: number }>();
  /**
   * The highest message number in the requests that are older than `confirmWaitMs`. A node that has not confirmed it is
   * late.
   */
  #overdue = 0;
  /** The number and time of the last request. */
  #requested = 0;
  #requestedMs = -Infinity;
  /** A client waits for the messages up to this number. */
  #awaited = 0;
  /** A timer will cause another turn within `confirmIntervalMs`. */
  #hasTimer = false;
  readonly #out = new ByteWriter(64 * 1024);
  /** Called when `flush` becomes necessary. Messages come from nodes and from links. */
  onWork: () => void = () => {};

  constructor(ports: MasterPorts, topicDispatcher: TopicDispatcher) {
    this.#topicDispatcher = topicDispatcher;
    this.#ports = ports;
    this.#barrier = ports.state.applied;
  }

  /** The number of the last message. */
  get last(): number {
    return this.#completed + this.#entries.size;
  }

  /** The number of the last complete message. */
  get completed(): number {
    return this.#completed;
  }

  /**
   * Adds a message. The caller must not change its bytes afterwards. `after`: the position of a log entry that the
   * nodes must apply before they deliver this message; 0: there is none.
   */
  add(publication: Publication, after: number = 0): void {
    this.#entries.push({ publication, position: after || publication.stored, isBarrier: after !== 0 });
    this.onWork();
  }

  /**
   * Proposes the incomplete messages, so that the next entry follows them. False: the log accepts nothing at present.
   */
  logIncomplete(): boolean {
    this.#requireLog();
    return this.#writeLog();
  }

  /**
   * Adds messages by the commands that store them (`writePublished`). Returns the first position; null: the log accepts
   * nothing at present.
   */
  store(commands: readonly Uint8Array[]): number | null {
    const first = this.logIncomplete() ? this.#ports.proposer.propose(commands) : null;
    if (first === null) return null;
    for (let i = 0; i < commands.length; i++)
      this.#entries.push({ publication: null, position: first + i, isBarrier: false });
    this.#logged = this.last;
    this.onWork();
    return first;
  }

  /** A client waits until the present messages are complete. */
  expedite(): void {
    this.#awaited = this.last;
  }

  /**
   * Handles a node that has attached. The node has not been sent the incomplete messages, so they go through the log.
   */
  handleAttached(connection: EdgeConnection): void {
    this.#requireLog();
    // The node need not confirm what was released before it attached, and must not count as late for it.
    connection.confirmed = Math.max(this.#released, this.#overdue);
    this.#isBarrierSent = false;
  }

  /** Ends a turn. `mayForward`: a majority has answered recently. */
  flush(mayForward: boolean): void {
    if (this.#entries.size === 0) return;
    const { options, timers } = this.#ports;
    const nowMs = options.monotonicMs();
    while ((this.#requests.peek()?.sentMs ?? Infinity) <= nowMs - confirmWaitMs)
      this.#overdue = Math.max(this.#overdue, this.#requests.shift()!.number);
    if (this.#isNodeAbsentOrLate()) this.#requireLog();
    this.#writeLog();
    this.#release(mayForward);
    if (this.#isRequestDue(nowMs)) this.#requestConfirmation();
    for (const confirmed = this.#confirmed(); this.#completed < confirmed; this.#completed++) this.#entries.shift();
    this.#logged = Math.max(this.#logged, this.#completed);
    if (this.#entries.size === 0 || this.#hasTimer || this.#awaitsOnlyOwnNode()) return;
    this.#hasTimer = true;
    // The timer only causes a turn, in which the next flush can ask for confirmation or find a node late.
    timers.after(confirmIntervalMs, () => (this.#hasTimer = false));
  }

  /** A single node confirms its messages without the network, so a timer would only wake the process once more. */
  #awaitsOnlyOwnNode(): boolean {
    const { connections, options } = this.#ports;
    return this.#requested === this.last && connections.size === 1 && options.servingNodes().length === 1;
  }

  #isNodeAbsentOrLate(): boolean {
    const { connections, options } = this.#ports;
    if (options.servingNodes().some((node) => !connections.isAttached(node))) return true;
    for (const connection of connections.values()) if (this.#isLate(connection)) return true;
    return false;
  }

  #isLate({ attachedNode, confirmed }: EdgeConnection): boolean {
    return attachedNode !== null && confirmed < this.#overdue;
  }

  #entry(number: number): Entry {
    return this.#entries.at(number - this.#completed - 1)!;
  }

  /** Sends all incomplete messages through the log, including those that were forwarded. */
  #requireLog(): void {
    this.#mustLog = this.last;
    // The messages beyond `#logged` were only forwarded. They must be released and confirmed again, from the log.
    this.#released = Math.min(this.#released, this.#logged);
    this.#requested = Math.min(this.#requested, this.#released);
  }

  /** False: the log has not accepted all messages that need it. */
  #writeLog(): boolean {
    const out = this.#out;
    for (; this.#logged < this.#mustLog; this.#logged++) {
      const entry = this.#entry(this.#logged + 1);
      writeRelayed(out, entry.publication!);
      // The caller may have reserved room in the limits for its own next proposal. `proposeAhead` leaves that
      // untouched.
      const position = this.#ports.proposer.proposeAhead([out.view(0, out.length)]);
      out.clear();
      if (position === null) return false;
      entry.publication = null;
      entry.position = position;
    }
    return true;
  }

  /**
   * Advances `#released` in order: over the messages from the log that are applied, and over the other messages, which
   * it forwards to the nodes.
   */
  #release(mayForward: boolean): void {
    const { state } = this.#ports;
    const { last } = this;
    for (; this.#released < last; this.#released++) {
      const { publication, position, isBarrier } = this.#entry(this.#released + 1);
      if (position > state.applied) break;
      // The nodes deliver a message from this entry, so they must apply it before they handle any later forwarded one.
      if (publication === null || (isBarrier && position > this.#barrier)) {
        this.#barrier = position;
        this.#isBarrierSent = false;
      }
      if (publication === null) continue;
      // Up to `#mustLog`, a message that still has its `publication` waits until the log accepts it.
      if (!mayForward || this.#released < this.#mustLog) break;
      // The request carries `#barrier`, and precedes the message on each channel.
      if (!this.#isBarrierSent) this.#requestConfirmation();
      this.#topicDispatcher.publish(publication);
    }
  }

  /**
   * Whether to ask the nodes for confirmation now. The request names a committed position, from which the nodes learn
   * of the commit. So it is due at once after a message that they deliver from the log.
   */
  #isRequestDue(nowMs: number): boolean {
    if (this.#requested >= this.#released) return false;
    if (this.#requested < this.#awaited || !this.#isBarrierSent || this.#ports.connections.size === 1) return true;
    return nowMs - this.#requestedMs >= confirmIntervalMs;
  }

  /**
   * Asks all nodes, also those without subscribers: if this master has been replaced without knowing it, a node may
   * have attached to the new master, and have subscribers that this master does not know. That node does not confirm,
   * so the message does not become complete here.
   */
  #requestConfirmation(): void {
    const number = this.#released;
    for (const connection of this.#ports.connections.values())
      if (connection.attachedNode !== null) connection.send({ type: 'confirm', number, applied: this.#barrier });
    this.#requested = number;
    this.#requestedMs = this.#ports.options.monotonicMs();
    this.#requests.push({ number, sentMs: this.#requestedMs });
    this.#isBarrierSent = true;
  }

  /**
   * Returns the last number that all nodes have confirmed, apart from absent and late ones. A message that goes through
   * the log also waits for these confirmations, because each node delivers it only when that node applies the entry.
   * Otherwise a client could get the RECEIPT, then subscribe at a node that has not applied the entry yet, and receive
   * a message from before its subscription.
   */
  #confirmed(): number {
    let number = this.#released;
    for (const connection of this.#ports.connections.values())
      if (connection.attachedNode !== null && !this.#isLate(connection))
        number = Math.min(number, connection.confirmed);
    return number;
  }
}
