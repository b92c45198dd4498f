const mebibyte = 1024 * 1024;

interface HeapShare {
  /** The part of the heap that the use has whatever the others take. */
  readonly reserved: number;
  /** The part up to which it may borrow what the state does not need. */
  readonly max: number;
  /** Lasting uses are refused when they have no room, and a master keeps the state out of theirs. The others give way. */
  readonly lasts: boolean;
}

/**
 * The division of a node's heap (ADR 0035). The state has `stateHeapShare` at every node, because a slave cannot refuse
 * what its master has admitted. Each other thing that clients can fill needs a line here. What remains is for garbage.
 */
export const stateHeapShare = 0.55;
export const heapShares: Readonly<Record<HeapUse, HeapShare>> = {
  connections: { reserved: 0.03, max: 0.35, lasts: true },
  subscriptions: { reserved: 0.05, max: 0.3, lasts: true },
  remoteSubscriptions: { reserved: 0.03, max: Infinity, lasts: true },
  deliveries: { reserved: 0.06, max: Infinity, lasts: false },
  frames: { reserved: 0.02, max: Infinity, lasts: false },
  topicMessages: { reserved: 0.03, max: 0.1, lasts: false },
  groups: { reserved: 0.02, max: 0.02, lasts: false },
  caches: { reserved: 0.01, max: 0.01, lasts: false },
  demand: { reserved: 0.1, max: 0.1, lasts: false },
};

export type HeapUse =
  | 'connections'
  | 'subscriptions'
  /** The master's entries for the subscriptions at other nodes. */
  | 'remoteSubscriptions'
  /** Messages that clients have not settled. */
  | 'deliveries'
  /** Frames in open transactions, and behind a blocked SEND. */
  | 'frames'
  | 'topicMessages'
  | 'groups'
  /** All `BoundedCache`s, beyond what the program's own heap has for them. */
  | 'caches'
  /** The subscriptions of linked brokers. */
  | 'demand';

/** Bytes of the heap for some uses. */
export type HeapUsage = Partial<Record<HeapUse, number>>;

/** A smaller heap limits only the state, since no client could work with its shares. */
const heapBytesMin = 54 * mebibyte;
/** The state keeps out of this part of a lasting use's reserve, so that workers can still come to a full broker. */
const workerShare = 0.5;
/** The part of its room that the state keeps, however much the lasting uses have taken. */
const keptShare = 0.25;

/** Approximate memory in bytes. A delivery is in the ledgers of the session, the node and the master. */
export const connectionHeapBytes: number = 16 * 1024;
export const deliveryHeapBytes = 360;

function heapBytesOf(stateBytesMax: number): number {
  return Math.max(heapBytesMin, stateBytesMax / stateHeapShare);
}

/** Returns the bytes that the use always has. `stateBytesMax`: see `BrokerOptions.heapBytesMax`. */
export function reservedHeapBytes(use: HeapUse, stateBytesMax: number): number {
  return heapShares[use].reserved * heapBytesOf(stateBytesMax);
}

interface Entry {
  readonly use: HeapUse;
  readonly reservedBytes: number;
  readonly lasts: boolean;
  readonly usedBytes: () => number;
}

/** Knows what the uses of a node's heap have borrowed from the state's share, and how much room each has. */
export class HeapAccount {
  readonly #stateBytesMax: number;
  readonly #heapBytes: number;
  readonly #stateBytes: () => number;
  #entries: readonly Entry[] = [];

  constructor(stateBytesMax: number, stateBytes: () => number) {
    this.#stateBytesMax = stateBytesMax;
    this.#heapBytes = heapBytesOf(stateBytesMax);
    this.#stateBytes = stateBytes;
  }

  /** Sets the source of the bytes that a use has. `usedBytes` must take constant time. */
  measure(use: HeapUse, usedBytes: () => number): void {
    const entry = { use, reservedBytes: this.reservedFor(use), lasts: heapShares[use].lasts, usedBytes };
    this.#entries = [...this.#entries.filter((other) => other.use !== use), entry];
  }

  reservedFor(use: HeapUse): number {
    return heapShares[use].reserved * this.#heapBytes;
  }

  /** The room of the use if the heap had nothing else. */
  maxFor(use: HeapUse): number {
    return heapShares[use].max * this.#heapBytes;
  }

  /** The reserve of the use, and what the state and the other lasting uses leave. It can exceed `maxFor`. */
  leftFor(use: HeapUse): number {
    let left = this.#lendableBytes;
    for (const entry of this.#entries) if (entry.lasts && entry.use !== use) left -= borrowedBy(entry);
    return this.reservedFor(use) + Math.max(0, left);
  }

  roomFor(use: HeapUse): number {
    return Math.min(this.maxFor(use), this.leftFor(use));
  }

  /** The part of `BrokerOptions.heapBytesMax` that the state must leave to the lasting uses. */
  get lentBytes(): number {
    if (this.#heapBytes === Infinity) return 0;
    const share = stateHeapShare * this.#heapBytes;
    let lent = 0;
    for (const { lasts, usedBytes, reservedBytes } of this.#entries)
      if (lasts) lent += Math.max(0, usedBytes() - (1 - workerShare) * reservedBytes);
    return Math.max(0, Math.min(lent, (1 - keptShare) * share) - (share - this.#stateBytesMax));
  }

  /** The bytes that nobody has borrowed. Negative: clients must give back that much (`chooseToClose`). */
  get freeBytes(): number {
    let free = this.#lendableBytes;
    for (const entry of this.#entries) free -= borrowedBy(entry);
    return free;
  }

  /**
   * Returns the clients that must go so that the others fit, those that take the most first. A use within its reserve
   * does not count. Among equal clients, the later ones go.
   */
  chooseToClose<Client extends { readonly usage: HeapUsage }>(clients: readonly Client[]): readonly Client[] {
    const debts = this.#entries.map((entry) => ({ use: entry.use, bytes: borrowedBy(entry) }));
    const weigh = ({ usage }: Client): number =>
      debts.reduce((sum, { use, bytes }) => sum + (bytes > 0 ? (usage[use] ?? 0) : 0), 0);
    const ranked = clients.map((client) => ({ client, weight: weigh(client) })).toReversed();
    const chosen: Client[] = [];
    let excess = -this.freeBytes;
    for (const { client } of ranked.sort((one, other) => other.weight - one.weight)) {
      if (excess <= 0) break;
      if (weigh(client) === 0) continue;
      chosen.push(client);
      for (const debt of debts) {
        const repaid = Math.min(debt.bytes, client.usage[debt.use] ?? 0);
        debt.bytes -= repaid;
        excess -= repaid;
      }
    }
    return chosen;
  }

  /** Stored data can exceed the state's share. The reserves then remain, so that workers can drain it. */
  get #lendableBytes(): number {
    return Math.max(0, stateHeapShare * this.#heapBytes - this.#stateBytes());
  }
}

function borrowedBy({ usedBytes, reservedBytes }: Entry): number {
  return Math.max(0, usedBytes() - reservedBytes);
}
