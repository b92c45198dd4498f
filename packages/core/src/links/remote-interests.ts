import { hostOf } from '@lockstep/kernel';

import { DemandTable } from './demand-table.ts';
import { keyInHost } from './hosted-ids.ts';

/**
 * Orders the announcements of a broker's demand, from left to right. `incarnation` rises when that broker loses data,
 * `mastership` with each of its masters, and `change` with each change under one master.
 */
export type DemandStamp = readonly [incarnation: number, mastership: number, change: number];

export function compareStamps(left: DemandStamp, right: DemandStamp): number {
  return left[0] - right[0] || left[1] - right[1] || left[2] - right[2];
}

/**
 * An *interest*: another broker's demand for a topic, as this broker's log has it. It outlasts the link to that broker.
 * *Demand* means that the broker has announced that it wants the messages.
 */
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
   * or the interest was stored in an older format (below feature level 7).
   */
  readonly via?: readonly string[];
}

/** The interests of one broker in one *virtual host*, a separate space of names. A destination's name has its host. */
export interface InterestGroup {
  readonly broker: string;
  readonly host: string;
  readonly byDestination: ReadonlyMap<string, RemoteInterest>;
}

/**
 * The topics whose messages other brokers receive, as a part of the replicated state. So the entry that stores a
 * message also determines its receivers, independent of later masters and failed links. For example, Lyon wants
 * /topic/news.> and Nice /topic/news.sport. `brokersFor` /topic/news.sport is then both.
 *
 * Invariant: `#table` and `#groups` have the same interests, by destination and by broker.
 */
export class RemoteInterests {
  readonly #table = new DemandTable<RemoteInterest>();
  /** By broker and host (`keyInHost`). No group is empty. */
  readonly #groups = new Map<string, InterestGroup & { readonly byDestination: Map<string, RemoteInterest> }>();

  get(destination: string, broker: string): RemoteInterest | undefined {
    return this.#table.get(destination, broker);
  }

  all(): readonly RemoteInterest[] {
    return this.#table.all();
  }

  groups(): readonly InterestGroup[] {
    return [...this.#groups.values()];
  }

  set(interest: RemoteInterest): void {
    const { destination, broker } = interest;
    this.#table.set(destination, interest);
    const host = hostOf(destination);
    const key = keyInHost(broker, host);
    if (!this.#groups.has(key)) this.#groups.set(key, { broker, host, byDestination: new Map() });
    this.#groups.get(key)!.byDestination.set(destination, interest);
  }

  delete(destination: string, broker: string): void {
    this.#table.delete(destination, broker);
    const key = keyInHost(broker, hostOf(destination));
    const interests = this.#groups.get(key)?.byDestination;
    interests?.delete(destination);
    if (interests?.size === 0) this.#groups.delete(key);
  }

  /** Returns the brokers that receive messages of that topic, sorted and without duplicates. */
  brokersFor(topic: string): readonly string[] {
    const found = new Set<string>();
    for (const destination of this.#namesOf(topic))
      for (const { broker } of this.#table.named(destination)) found.add(broker);
    return [...found].toSorted();
  }

  /** Returns the names and patterns by which the broker wants the topic's messages. */
  covering(topic: string, broker: string): readonly string[] {
    return this.#namesOf(topic).filter((destination) => this.get(destination, broker) !== undefined);
  }

  /**
   * Whether some other broker has a durable interest in the topic, which means that it stores the messages in a queue.
   */
  hasDurable(topic: string): boolean {
    for (const destination of this.#namesOf(topic))
      for (const { durable } of this.#table.named(destination)) if (durable) return true;
    return false;
  }

  /** The topic, and the patterns that match it. */
  #namesOf(topic: string): readonly string[] {
    return [topic, ...this.#table.patternsOf(topic)];
  }
}
