import { idOfCopy, topicChannel } from './history.ts';
import { copiesMax, keepsOrder, mayBeLost, splitId } from './records.ts';
import type { Message, Records } from './records.ts';

interface Subscription {
  readonly destinations: readonly string[] | undefined;
  /** The subscription must get the messages that were sent and confirmed within one of these periods. */
  periods: { readonly fromMs: number; toMs: number }[];
}

function subscriptionsOf(events: Records['events']): ReadonlyMap<string, Subscription> {
  const subscriptions = new Map<string, Subscription>();
  for (const event of events) {
    if (event.type !== 'forgotten' && (event.type !== 'subscribed' || event.channel !== topicChannel)) continue;
    const known = subscriptions.get(event.consumer);
    if (event.type === 'subscribed') {
      const periods = [...(known?.periods ?? []), { fromMs: event.atMs, toMs: Infinity }];
      subscriptions.set(event.consumer, { destinations: event.destinations, periods });
    } else if (known !== undefined && event.withMessages) known.periods = [];
    else for (const period of known?.periods ?? []) period.toMs = Math.min(period.toMs, event.atMs);
  }
  return subscriptions;
}

function isOwed(message: Message, { destinations, periods }: Subscription): boolean {
  const { destination = '', sentMs, confirmedMs } = message;
  if (confirmedMs === null || mayBeLost(message) || destinations?.includes(destination) === false) return false;
  return periods.some(({ fromMs, toMs }) => sentMs > fromMs && confirmedMs < toMs);
}

/**
 * `got`: the messages that a subscription has received. Returns a function that tells whether a message had to arrive
 * before one of them. That is the case if the message is an earlier one of the same producer, or if a broker without
 * links had confirmed it before the received one was sent.
 */
function precedingOf(got: readonly (readonly [original: Message, copy: Message])[]): (message: Message) => boolean {
  const lastSentMs = got.at(-1)?.[0].sentMs ?? 0;
  const lastOf = new Map<string, number>();
  for (const [message, { deliveries }] of got)
    if (
      keepsOrder(message) &&
      copiesMax(message) === 1 &&
      deliveries.some((one) => !one.isMarked && one.isUnordered !== true)
    )
      lastOf.set(...splitId(message.id));
  return (message) => {
    const [producer, number] = splitId(message.id);
    if (message.broker === undefined && message.confirmedMs! < lastSentMs) return true;
    return keepsOrder(message) && number < (lastOf.get(producer) ?? 0);
  };
}

/**
 * Finds confirmed topic messages that a subscription lacks, although they were sent after it began. A subscription that
 * has ended need not have the messages that may still have been on their way.
 */
export function findMissed({ messages, events, ended }: Records): readonly string[] {
  // A topic message has one record as it was sent, and one *copy* for each subscription. Only copies have deliveries.
  const sent = [...messages.values()].filter((one) => one.channel === topicChannel && one.deliveries.length === 0);
  return [...subscriptionsOf(events)].flatMap(([consumer, subscription]) => {
    const copyOf = ({ id }: Message): Message | undefined => messages.get(idOfCopy(consumer, id));
    const lacking = sent.filter((message) => isOwed(message, subscription) && copyOf(message) === undefined);
    const got = sent.filter(copyOf).map((message) => [message, copyOf(message)!] as const);
    return (ended.has(consumer) ? lacking.filter(precedingOf(got)) : lacking).map(({ id }) => `${id} at ${consumer}`);
  });
}
