import { DestinationPattern, hasWildcard } from '../model/destinations/destination-pattern.ts';

/** Orders the announcements of a broker's demand: incarnation, mastership, change. Compared from left to right. */
export type DemandStamp = readonly [incarnation: number, mastership: number, change: number];

export function compareStamps(left: DemandStamp, right: DemandStamp): number {
  return left[0] - right[0] || left[1] - right[1] || left[2] - right[2];
}

export interface RemoteInterest {
  /** A topic or a pattern of topics. */
  readonly destination: string;
  /** The broker with the demand. */
  readonly broker: string;
  /** The announcement with which the demand began. */
  readonly since: DemandStamp;
  /** True if messages are kept for the broker however long it is unreachable. */
  readonly durable: boolean;
  /**
   * Only for a durable interest: the brokers between this one and `broker`, the nearest first. Absent: there are none,
   * or the interest was stored below feature level 7.
   */
  readonly via?: readonly string[];
}

/**
 * The topics whose messages other brokers receive, as a part of the replicated state. The entry that stores a message
 * also determines its receivers, independent of later masters and failed links.
 */
export class RemoteInterests {
  readonly #byDestination = new Map<string, Map<string, RemoteInterest>>();
  readonly #patterns = new Map<string, DestinationPattern>();

  get(destination: string, broker: string): RemoteInterest | undefined {
    return this.#byDestination.get(destination)?.get(broker);
  }

  *all(): IterableIterator<RemoteInterest> {
    for (const brokers of this.#byDestination.values()) yield* brokers.values();
  }

  set(interest: RemoteInterest): void {
    const { destination, broker } = interest;
    const brokers = this.#byDestination.get(destination);
    if (brokers !== undefined) {
      brokers.set(broker, interest);
      return;
    }
    this.#byDestination.set(destination, new Map([[broker, interest]]));
    const pattern = hasWildcard(destination) ? DestinationPattern.parse(destination) : undefined;
    if (pattern !== undefined) this.#patterns.set(destination, pattern);
  }

  delete(destination: string, broker: string): void {
    const brokers = this.#byDestination.get(destination);
    if (brokers?.delete(broker) !== true || brokers.size > 0) return;
    this.#byDestination.delete(destination);
    this.#patterns.delete(destination);
  }

  /** Returns the brokers that receive messages of that topic, sorted and without duplicates. */
  brokersFor(topic: string): readonly string[] {
    const found = new Set(this.#byDestination.get(topic)?.keys());
    for (const [destination, pattern] of this.#patterns)
      if (pattern.covers(topic)) for (const broker of this.#byDestination.get(destination)!.keys()) found.add(broker);
    return [...found].toSorted();
  }

  /** Returns the names and patterns by which the broker wants the topic's messages. */
  covering(topic: string, broker: string): readonly string[] {
    const patterns = [...this.#patterns].flatMap(([destination, pattern]) =>
      pattern.covers(topic) ? [destination] : [],
    );
    return [topic, ...patterns].filter((destination) => this.get(destination, broker) !== undefined);
  }

  /**
   * Whether some other broker has a durable interest in the topic, which means that it stores the messages in a queue.
   */
  hasDurable(topic: string): boolean {
    const isDurable = (destination: string): boolean => {
      for (const { durable } of this.#byDestination.get(destination)?.values() ?? []) if (durable) return true;
      return false;
    };
    if (isDurable(topic)) return true;
    for (const [destination, pattern] of this.#patterns)
      if (pattern.covers(topic) && isDurable(destination)) return true;
    return false;
  }
}
