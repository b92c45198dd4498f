import { DestinationPattern, hasWildcard } from '@lockstep/core';
import { isNamedDestination } from '@lockstep/kernel';

import { isTaking, isTopicDemand } from '../demand/demand-route.ts';
import type { BrokerDemand, DemandAnnouncement } from '../demand/demand-route.ts';

/**
 * The demand for one name or pattern. `pattern.covers(x)` asks whether it matches all that `x` matches, and
 * `pattern.overlaps(x)` whether the two have any destination in common. They differ only if `x` is a pattern: demand
 * for /queue/a overlaps /queue/*, but does not cover it.
 *
 * `namesFor` and `brokersFor` use `covers`, which finds the demand for every message of `x`. `selectorFor` and
 * `creditFor` use `overlaps`, which also finds the demand for only some of them.
 */
interface Wanted {
  readonly pattern: DestinationPattern;
  /**
   * By the broker whose consumers have the demand. `selectors`: a message is wanted if it matches one; null: all are
   * wanted. `credit`: how many messages the consumers take at a time; null: any number.
   */
  readonly wants: Map<string, BrokerDemand>;
}

/**
 * What the consumers of this broker, and of the brokers behind it, want from another product. The link announces this
 * *demand* to its bridge, which decides from it what to subscribe to.
 *
 * For example, a worker here takes 10 messages of /queue/jobs with the selector `a = 1`, and one at Lyon 5 with `b =
 * 2`. `creditFor` that queue is then 15, and `selectorFor` is `(a = 1) OR (b = 2)`.
 */
export class LocalDemandView {
  /** By name or pattern. Each entry has at least one broker. */
  readonly #wanted = new Map<string, Wanted>();
  /** False until the link has announced all demand. */
  isComplete = false;

  /**
   * Applies the link's announcement. A complete one replaces all earlier demand. For each broker, `unset` has the
   * destinations that it does not want any more, and `set` has its new or changed *routes*: a destination with the
   * demand for it (`want`; null: the demand has ended).
   *
   * A route whose credit is 0 (not `isTaking`), such as that of a paused queue, counts as no demand. Ignores temporary
   * destinations, which no other broker can know.
   */
  applyAnnouncement({ isComplete, brokers }: DemandAnnouncement): void {
    if (isComplete) this.#wanted.clear();
    this.isComplete ||= isComplete;
    for (const { broker, set, unset } of brokers) {
      for (const destination of unset) this.#set(destination, broker, null);
      for (const route of set) this.#set(route.destination, broker, isTaking(route) ? route.want : null);
    }
  }

  /** Names and patterns, each once. */
  get destinations(): Iterable<string> {
    return this.#wanted.keys();
  }

  /** Those of `destinations` that are topics, and whose demand continues while no client is connected. */
  get durableTopics(): readonly string[] {
    return [...this.#wanted]
      .filter(([name, { wants }]) => isTopicDemand(name) && [...wants.values()].some(({ durable }) => durable))
      .map(([name]) => name);
  }

  /** The names and patterns in `destinations` that cover this destination. */
  namesFor(destination: string): readonly string[] {
    return [...this.#wanted].filter(([, { pattern }]) => pattern.covers(destination)).map(([name]) => name);
  }

  /** The brokers with demand for the destination. */
  brokersFor(destination: string): readonly string[] {
    const brokers = new Set<string>();
    for (const { pattern, wants } of this.#wanted.values())
      if (pattern.covers(destination)) for (const broker of wants.keys()) brokers.add(broker);
    return [...brokers];
  }

  /**
   * The selector for a subscription at an ActiveMQ that serves all demand for the destination. Null: the subscription
   * gets no selector, because some consumer wants all messages, or ActiveMQ can't evaluate one of the selectors. It is
   * also null without any demand.
   */
  selectorFor(destination: string): string | null {
    const selectors = new Set<string>();
    for (const { pattern, wants } of this.#wanted.values()) {
      if (!pattern.overlaps(destination)) continue;
      for (const want of wants.values()) {
        if (want.selectors === null) return null;
        if (!want.selectors.every(isActiveMqCompatible)) return null;
        for (const selector of want.selectors) selectors.add(selector);
      }
    }
    return selectors.size === 0 ? null : [...selectors].map((selector) => `(${selector})`).join(' OR ');
  }

  /** How many messages all consumers take at a time; Infinity: any number. */
  creditFor(destination: string): number {
    let credit = 0;
    for (const { pattern, wants } of this.#wanted.values())
      if (pattern.overlaps(destination)) for (const want of wants.values()) credit += want.credit ?? Infinity;
    return credit;
  }

  /** `want` null removes the broker's demand. Only a named queue or topic, or a pattern of them, gets an entry. */
  #set(destination: string, broker: string, want: BrokerDemand | null): void {
    const known = this.#wanted.get(destination);
    if (want === null) {
      known?.wants.delete(broker);
      if (known?.wants.size === 0) this.#wanted.delete(destination);
      return;
    }
    if (known !== undefined) {
      known.wants.set(broker, want);
      return;
    }
    const pattern = isNamedDestination(destination) ? DestinationPattern.parse(destination) : undefined;
    if (pattern !== undefined) this.#wanted.set(destination, { pattern, wants: new Map([[broker, want]]) });
  }
}

/** Whether the name or pattern includes all that `other` stands for. */
export function coversName(name: string, other: string): boolean {
  return name === other || (hasWildcard(name) && DestinationPattern.parse(name)?.covers(other) === true);
}

/** Removes the names that another pattern covers. Subscribing to both would deliver a topic's messages twice. */
export function removeCovered(names: readonly string[]): readonly string[] {
  const all = [...new Set(names)];
  const patterns = all.filter(hasWildcard).map((name) => ({ name, pattern: DestinationPattern.parse(name) }));
  return all.filter((name) => !patterns.some((other) => other.name !== name && other.pattern?.covers(name) === true));
}

/**
 * STOMP headers that Lockstep's selectors can use. ActiveMQ knows them by their JMS names only, so a selector with
 * these names matches nothing there.
 */
const stompOnlyNames = new Set(['destination', 'timestamp', 'priority', 'persistent', 'expires', 'redelivered']);

/**
 * Whether an ActiveMQ evaluates the selector as Lockstep does. ActiveMQ refuses names that are quoted or contain a dot
 * or non-ASCII letters, and ends the connection.
 */
function isActiveMqCompatible(selector: string): boolean {
  // Empties the string literals, whose content does not matter.
  const code = selector.replaceAll(/'(?:[^']|'')*'/g, "''");
  // Finds a double quote, or any character other than printable ASCII and white space.
  if (/[^\t\n\r -~]|"/.test(code)) return false;
  const names = code.match(/[A-Za-z_$][\w$.]*/g) ?? [];
  return names.every((name) => !name.includes('.') && !stompOnlyNames.has(name));
}
