import { DestinationPattern } from '@lockstep/core';
import { addressOfTopic, routingKeyOf, topicOfKey } from '@lockstep/kernel';
import type { LinkedExchange } from '@lockstep/kernel';

/**
 * Translates between the topics of this broker and the exchanges of a RabbitMQ that a link includes. The link's entry
 * /exchange/NAME/KEY stands for a topic or a pattern of topics here, which is its `pattern`. The name of each such
 * topic is made from the exchange's name and a routing key. If patterns overlap, a message is sent to the first
 * exchange that covers its topic.
 */
export class LinkedExchanges {
  readonly #byPattern: ReadonlyMap<string, LinkedExchange>;
  readonly #patterns: readonly (readonly [DestinationPattern, LinkedExchange])[];

  constructor(exchanges: readonly LinkedExchange[]) {
    this.#byPattern = new Map(exchanges.map((linked) => [linked.pattern, linked]));
    this.#patterns = exchanges.map((linked) => [DestinationPattern.parse(linked.pattern)!, linked]);
  }

  /** Returns the exchange that a subscription to this name or pattern stands for. */
  find(subscribed: string): LinkedExchange | undefined {
    return this.#byPattern.get(subscribed);
  }

  /** Returns the address to which a message of the topic is sent; null: no included exchange has this topic. */
  addressOf(topic: string): string | null {
    for (const [pattern, { exchange }] of this.#patterns)
      if (pattern.covers(topic)) return addressOfTopic(exchange, topic);
    return null;
  }
}

/**
 * Returns the topic of a fetched message. `destination` is RabbitMQ's header, with an exchange and a routing key. Only
 * the key is used, because the message may have been published to another exchange that is bound to the linked one.
 */
export function topicOfFetched({ exchange }: LinkedExchange, destination: string): string {
  // A comma would make the name a list of destinations, and no name has control characters.
  return topicOfKey(exchange, routingKeyOf(destination).replace(/[,\p{Cc}]/gu, encodeURIComponent));
}
