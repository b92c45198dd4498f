import { everywhere } from '../support/test-bench.ts';
import type { TestLog } from '../support/test-bench.ts';
import { require } from '../support/violation.ts';
import { ByteReader, decodeText } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import { commandType } from '../../src/model/commands/format.ts';
import { Broker, defaultBrokerOptions, readMessage } from '../../src/index.ts';
import type { LiveRecords, StoredDelivery } from '../../src/index.ts';

interface Client {
  readonly id: string;
  readonly node: string;
}

export interface ClientSubscription {
  readonly number: number;
  readonly destination: string;
  /** For a queue: the positions of its unacknowledged messages. */
  held: number[];
  /** For a topic: the last number of each producer. */
  readonly last: Map<string, number>;
  confirmed: boolean;
}

/** The client that has a message, according to its deliveries and requests. */
interface Holder {
  readonly client: Client;
  readonly subscription: ClientSubscription;
  /** The lease of its node has expired, before or after the delivery. */
  leaseExpired: boolean;
  /** A master has, or may have, dispatched the message again since this client got the message. */
  dispatched: boolean;
}

/** Returns the body without its padding: `client:number`. */
export function bodyAt(bytes: Uint8Array): string {
  const message = readMessage(bytes, { position: 1 as LogPosition, destination: '/queue/q', deadLetter: null });
  return decodeText(message.body).split(' ')[0]!;
}

/**
 * Checks each reply and delivery against the guarantees. It uses only the log and the clients, and not the brokers’
 * internal state.
 */
export class GuaranteeChecker implements LiveRecords {
  readonly #log: TestLog;
  /** A replica without clients, which has applied all committed entries. */
  readonly #replica = new Broker({ ...defaultBrokerOptions, ...everywhere({ maxDeliveries: 1e4 }), node: 'checker' });
  readonly #positions = new Map<string, number>();
  readonly #live = new Set<number>();
  readonly #lastOf = new Map<string, number>();
  /** The number of each producer’s first refused message, according to the replies. */
  readonly #refusedFrom = new Map<string, number>();
  /** Messages with an ACK from a client that had them, maybe in an open transaction. */
  readonly #acknowledged = new Set<number>();
  /** Bodies in transactions that have no reply yet. */
  readonly #open = new Set<string>();
  readonly #void = new Set<string>();
  readonly #holders = new Map<number, Holder>();
  readonly #delivered = new Set<number>();
  /** Messages below this position may have been delivered by a node whose lease has expired. */
  #suspectBelow = 0;
  /** The last position of the log when the present master was elected. */
  #inherited = 0;
  /** By node, the highest position that a master has dispatched to it. */
  readonly #highestOf = new Map<string, number>();
  readonly #nodeOf = new Map<number, string>();
  readonly #epochOf = new Map<string, number>();
  readonly #expiredNodes = new Set<string>();
  /** Nodes that were silent for longer than the lease when the master ended it. */
  readonly nodesWithExpiredLease: Set<string> = new Set();
  /** Counts of events, which show that the simulation has reached them. */
  readonly seen: Record<string, number> = {};

  constructor(log: TestLog) {
    this.#log = log;
  }

  get live(): ReadonlySet<number> {
    return this.#live;
  }

  get applied(): number {
    return this.#replica.replica.applied;
  }

  get digest(): string {
    return this.#replica.replica.digest();
  }

  /** Applies the log up to that position, which is committed. */
  commit(upTo: number): void {
    for (let position = this.#replica.replica.applied + 1; position <= upTo; position++) {
      const bytes = this.#log.record(position)!;
      this.#replica.apply(position as LogPosition, bytes, this, []);
      this.#watch(position, bytes);
    }
  }

  retain(position: LogPosition): void {
    const body = bodyAt(this.#log.record(position)!);
    require(!this.#positions.has(body), `${body} was applied twice: at ${this.#positions.get(body)} and ${position}`);
    this.#positions.set(body, position);
    this.#live.add(position);
    const [producer, number] = body.split(':') as [string, string];
    const last = this.#lastOf.get(producer) ?? 0;
    require(Number(number) > last, `${body} was applied after ${last} of the same producer`);
    const refused = this.#refusedFrom.get(producer) ?? Infinity;
    require(Number(number) < refused, `${body} was applied, and ${refused} of the same producer was refused`);
    this.#lastOf.set(producer, Number(number));
  }

  release(position: LogPosition): void {
    const body = bodyAt(this.#log.record(position)!);
    this.#live.delete(position);
    this.#holders.delete(position);
    if (this.#acknowledged.has(position)) return;
    require(this.#open.has(body), `${body} at ${position} was deleted, though no client acknowledged it`);
    this.#void.add(body);
  }

  /** A transaction with these bodies is in flight. If `open` is false, it has got its reply. */
  transaction(bodies: readonly string[], open: boolean): void {
    for (const body of bodies) {
      if (open) this.#open.add(body);
      else this.#open.delete(body);
    }
  }

  sent(body: string): void {
    const position = this.#positions.get(body);
    require(position !== undefined && !this.#void.has(body), `${body} was confirmed, and is not in the log`);
  }

  refused(body: string): void {
    const taken = this.#positions.has(body) && !this.#void.has(body);
    require(!taken, `${body} was refused, and is in the log`);
    const [producer, number] = body.split(':') as [string, string];
    for (let later = this.#lastOf.get(producer) ?? 0; later > Number(number); later--) {
      const other = `${producer}:${later}`;
      const isIn = this.#positions.has(other) && !this.#void.has(other);
      require(!isIn, `${body} was refused, and ${later} of the same producer is in the log`);
    }
    this.#refusedFrom.set(producer, Math.min(Number(number), this.#refusedFrom.get(producer) ?? Infinity));
  }

  /** A message or transaction was refused because of a full store or an earlier refusal. */
  refusedByStore(code: string | null): void {
    require(code === 'store-full' || code === 'behind-refused', `refused: ${code}`);
    this.count(code === 'store-full' ? 'refusals' : 'refusalsAfterRefusal');
  }

  beginMastership(inherited: number): void {
    this.#inherited = inherited;
  }

  /**
   * A master dispatches the message. `again`: this master has dispatched it before. Only a message that a client may
   * have had is marked as redelivered.
   */
  dispatched(node: string, position: number, redelivered: boolean, again: boolean): void {
    this.#highestOf.set(node, Math.max(this.#highestOf.get(node) ?? 0, position));
    const holder = this.#holders.get(position);
    if (holder !== undefined) holder.dispatched = true;
    const may = again || this.#delivered.has(position) || position < this.#suspectBelow;
    require(!redelivered || may, `${position} was marked as redelivered, and is new`);
  }

  /**
   * A settlement has reached a master that does not know the message’s consumer yet. The settlement counts only if the
   * lease has not expired.
   */
  unsure(positions: readonly number[]): void {
    for (const position of positions) {
      const holder = this.#holders.get(position);
      if (holder !== undefined) holder.dispatched = true;
    }
  }

  /** The message is delivered to the client. */
  delivered(client: Client, subscription: ClientSubscription, delivery: StoredDelivery, applied: number): void {
    const { position, redelivered } = delivery;
    const where = `${client.id}/${subscription.number}`;
    const holder = this.#holders.get(position);
    this.count('deliveries');
    if (holder !== undefined) this.count('secondConsumers');
    require(position <= applied &&
      position <= this.applied, `${position} was delivered to ${where} before it was committed there`);
    require(holder === undefined ||
      holder.leaseExpired, `${position} was delivered to ${where}, and is with ${holder?.client.id}/${holder?.subscription.number}`);
    const isExpired = this.#expiredNodes.has(client.node);
    require(this.#live.has(position) || isExpired, `${position} was delivered to ${where} when it was gone`);
    if (this.#delivered.has(position)) {
      this.count('redeliveries');
      require(redelivered, `${position} was delivered to ${where} again, and not marked`);
    }
    this.#delivered.add(position);
    this.#holders.set(position, { client, subscription, leaseExpired: isExpired, dispatched: false });
  }

  /** The message counts as delivered, but no client has it. */
  dropped(position: number): void {
    this.#delivered.add(position);
  }

  /** The client has sent an ACK, which is not confirmed yet. */
  acknowledging(position: number): void {
    this.#acknowledged.add(position);
    if (this.#holders.get(position)?.leaseExpired === true) this.count('acknowledgedLate');
  }

  /**
   * The ACK is confirmed. The ACK counts, unless the lease of the node had expired and the message was dispatched
   * again.
   */
  acknowledged(subscription: ClientSubscription | undefined, position: number): void {
    const holder = this.#holders.get(position);
    if (holder === undefined || holder.subscription !== subscription) return;
    if (holder.leaseExpired && holder.dispatched) return;
    require(!this.#live.has(position), `${holder.client.id} acknowledged ${position}, which is still there`);
  }

  /** A transaction was refused because its client no longer has one of these messages, which requires an expired lease. */
  transactionRefused(client: Client, subscription: ClientSubscription | undefined, positions: readonly number[]): void {
    const late = positions.some((position) => {
      const holder = this.#holders.get(position);
      return holder?.subscription !== subscription || holder?.leaseExpired === true;
    });
    require(late, `a transaction of ${client.id} was refused, which holds ${positions.join()}`);
  }

  /** The client no longer has the message, without an ACK. */
  returned(client: Client, position: number): void {
    if (this.#holders.get(position)?.client === client) this.#holders.delete(position);
  }

  /** The node's process has crashed, and its clients' ACKs are lost unless they are in the log. */
  died(node: string): void {
    for (const [position, { client }] of this.#holders) if (client.node === node) this.#holders.delete(position);
  }

  count(what: string): void {
    this.seen[what] = (this.seen[what] ?? 0) + 1;
  }

  /** The node starts to attach to a master. */
  attaching(node: string): void {
    this.#expiredNodes.delete(node);
  }

  #watch(position: number, bytes: Uint8Array): void {
    const type = bytes[1]!;
    if (type !== commandType.expireLease && type !== commandType.openSequence) return;
    const input = new ByteReader();
    input.start(bytes);
    input.skip(2);
    if (type === commandType.openSequence) {
      const node = decodeText(input.prefixed());
      if (this.#epochOf.has(node)) this.#suspectBelow = position;
      this.#epochOf.set(node, position);
      this.#nodeOf.set(position, node);
      this.#expiredNodes.delete(node);
      return;
    }
    const node = this.#nodeOf.get(input.number())!;
    // The node may hold any message that the master has inherited. Of the later messages, the master knows which it has
    // dispatched to the node.
    const mayHold = Math.max(this.#inherited, this.#highestOf.get(node) ?? 0);
    this.#suspectBelow = Math.max(this.#suspectBelow, mayHold + 1);
    this.count('leaseExpiries');
    if (!this.nodesWithExpiredLease.has(node)) return;
    this.#expiredNodes.add(node);
    for (const holder of this.#holders.values()) {
      if (holder.client.node !== node) continue;
      holder.leaseExpired = true;
      this.count('expiriesWithUnacknowledged');
    }
  }
}
