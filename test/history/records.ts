/** Groups the events of a history by message and transaction, in the form that the rules read. */
import { deadLetterChannel, idOfCopy, topicChannel } from './history.ts';
import type { Excuse, HistoryEvent, SentMessage } from './history.ts';

export type TransactionOutcome = 'committed' | 'unknown' | 'aborted';
type Of<T extends HistoryEvent['type']> = Extract<HistoryEvent, { readonly type: T }>;

/** All that happened to one message, or to the copy of a topic's message that one subscription has got. */
export interface Message extends SentMessage {
  /** The number of SENDs of this message. Its traits are those of the first SEND. */
  sends: number;
  /** The time of its first SEND. */
  readonly sentMs: number;
  /** The time of its last receipt; null: none came. */
  confirmedMs: number | null;
  readonly excuses: Excuse[];
  readonly deliveries: Of<'delivered'>[];
  /** Whether an ACK of it was written. */
  isAcknowledged: boolean;
  /** A consumer for each ACK that the broker has confirmed, alone or with its transaction. */
  readonly settledBy: string[];
}

/** A history by message and transaction, in the order of time. */
export interface Records {
  readonly messages: ReadonlyMap<string, Message>;
  readonly outcomes: ReadonlyMap<string, TransactionOutcome>;
  /** Acknowledgements in transactions. */
  readonly transactionAcks: readonly Of<'acknowledged'>[];
  /** The ids of messages that were delivered, but were never sent, or were sent to another destination. */
  readonly unknownIds: readonly string[];
  readonly stranded: ReadonlySet<string>;
  /** Consumers whose connections have ended. */
  readonly ended: ReadonlySet<string>;
  /** Messages that were found in a dead letter queue. Finding a message there does not count as a delivery. */
  readonly deadLetters: ReadonlySet<string>;
  /** By channel. */
  readonly autoEnds: ReadonlyMap<string, Of<'autoEnded'>>;
  readonly events: readonly HistoryEvent[];
}

function outcomesOf(events: readonly HistoryEvent[]): Map<string, TransactionOutcome> {
  const outcomes = new Map<string, TransactionOutcome>();
  for (const event of events) {
    // A transaction whose connection ends before its COMMIT is aborted by the broker.
    if ((event.type === 'sent' || event.type === 'acknowledged') && event.transaction !== undefined)
      outcomes.set(event.transaction, outcomes.get(event.transaction) ?? 'aborted');
    else if (event.type === 'committing') outcomes.set(event.transaction, 'unknown');
    else if (event.type === 'committed' || event.type === 'aborted') outcomes.set(event.transaction, event.type);
  }
  return outcomes;
}

/** `cluster.lease` */
const leaseMs = 10_000;

/**
 * Returns the consumers at a node whose lease has expired. The messages that they held went to other consumers as
 * redelivered. When the node is back, the broker accepts the acknowledgements of both the old and the new consumer.
 */
function strandedOf(events: readonly HistoryEvent[]): ReadonlySet<string> {
  const expiries = events.filter((event): event is Of<'leaseExpired'> => event.type === 'leaseExpired');
  const stranded = new Set<string>();
  const left = new Map<string, number>();
  for (const event of events) if (event.type === 'disconnected') left.set(event.consumer, event.atMs);
  for (const event of events) {
    if (event.type !== 'connected') continue;
    const { consumer, node, atMs } = event;
    const untilMs = left.get(consumer) ?? Infinity;
    if (expiries.some((expiry) => expiry.node === node && atMs < expiry.atMs && untilMs > expiry.atMs - leaseMs))
      stranded.add(consumer);
  }
  return stranded;
}

/**
 * Events from other processes enter the history late, although their times are right. So this function collects all
 * SENDs first; the order of the other events does not matter.
 */
function messagesOf(events: readonly HistoryEvent[]): Map<string, Message> {
  const messages = new Map<string, Message>();
  for (const event of events) {
    if (event.type !== 'sent') continue;
    const known = messages.get(event.id);
    if (known !== undefined) known.sends++;
    else
      messages.set(event.id, {
        sends: 1,
        sentMs: event.atMs,
        confirmedMs: null,
        excuses: [],
        deliveries: [],
        isAcknowledged: false,
        settledBy: [],
        ...event,
      });
  }
  for (const event of events) {
    const message = 'id' in event ? messages.get(event.id) : undefined;
    if (message !== undefined && event.type === 'confirmed') message.confirmedMs = event.atMs;
    if (event.type === 'excused') message?.excuses.push(event.excuse);
  }
  return messages;
}

/** Returns false if nobody has sent such a message to that consumer. */
function addDelivery(messages: Map<string, Message>, delivery: Of<'delivered'>): boolean {
  const { address, consumer, mayReturn } = delivery;
  let message = messages.get(delivery.id);
  if (message === undefined) return false;
  if (
    address !== undefined &&
    (address.destination !== message.destination || !address.wanted.includes(address.destination))
  )
    return false;
  if (message.channel === topicChannel) {
    const id = idOfCopy(consumer, message.id);
    message = messages.get(id) ?? { ...message, id, deliveries: [], settledBy: [] };
    messages.set(id, message);
    if (mayReturn !== true) message.settledBy.push(consumer);
  }
  message.deliveries.push(delivery);
  return true;
}

export function recordsOf(history: readonly HistoryEvent[]): Records {
  const found = history
    .filter((event) => event.type === 'delivered')
    .filter((one) => one.channel === deadLetterChannel);
  const finders = new Set(found.map(({ consumer }) => consumer));
  const events = history
    .filter((event) => !('consumer' in event && finders.has(event.consumer)))
    .sort((a, b) => a.atMs - b.atMs);
  const outcomes = outcomesOf(events);
  const messages = messagesOf(events);
  const unknownIds: string[] = [];
  const transactionAcks: Of<'acknowledged'>[] = [];
  for (const event of events) {
    if (event.type === 'delivered' && !addDelivery(messages, event))
      unknownIds.push(`${event.id} at ${event.consumer}`);
    if (event.type === 'settled') messages.get(event.id)?.settledBy.push(event.consumer);
    if (event.type !== 'acknowledged') continue;
    const message = messages.get(event.id);
    if (message === undefined) continue;
    message.isAcknowledged = true;
    if (event.transaction === undefined) continue;
    transactionAcks.push(event);
    if (outcomes.get(event.transaction) === 'committed') message.settledBy.push(event.consumer);
  }
  const autoEnds = new Map(events.filter((event) => event.type === 'autoEnded').map((end) => [end.channel, end]));
  return {
    messages,
    outcomes,
    transactionAcks,
    unknownIds,
    stranded: strandedOf(events),
    ended: new Set(events.flatMap((event) => (event.type === 'disconnected' ? [event.consumer] : []))),
    deadLetters: new Set(found.map(({ id }) => id)),
    autoEnds,
    events,
  };
}

/** Whether the message, or one of its copies, is allowed to stay undelivered. */
export function mayBeLost(message: Message): boolean {
  return message.mayBeLost === true || message.ttlMs !== undefined || message.excuses.includes('destroyed');
}

/**
 * Whether the broker has promised to deliver the message. What a topic owes to its subscriptions is checked by
 * `findMissed` instead.
 */
export function mustArrive(message: Message, outcomes: Records['outcomes']): boolean {
  if (mayBeLost(message) || message.isTransient === true || message.channel === topicChannel) return false;
  if (message.transaction === undefined) return message.confirmedMs !== null;
  return outcomes.get(message.transaction) === 'committed';
}

/** The most deliveries of the message that may lack `redelivered:true`. */
export function unmarkedMax({ isUnique, sends, excuses }: Message): number {
  const stored = isUnique === true && !excuses.includes('destroyed') ? 1 : sends;
  return stored + excuses.filter((excuse) => excuse === 'copied').length;
}

/** The most copies that the SENDs of the message can have stored. */
export function copiesMax(message: Message): number {
  return unmarkedMax(message) + message.excuses.filter((one) => one === 'returned' || one === 'destroyed').length;
}

/** Whether the message must arrive before all later messages of its producer. */
export function keepsOrder({ isUnordered, excuses }: Message): boolean {
  return isUnordered !== true && excuses.length === 0;
}

/** Splits the id of a message, or of a copy. */
export function splitId(id: string): readonly [producer: string, number: number] {
  const dash = id.lastIndexOf('-');
  return [id.slice(0, dash), Number(id.slice(dash + 1))];
}

/** Messages that must arrive, and that no consumer has acknowledged or still holds. Channels with `ack:auto` are left out. */
export function findMissing({ messages, outcomes, autoEnds, ended, deadLetters }: Records): readonly Message[] {
  return [...messages.values()]
    .filter(
      (message) => mustArrive(message, outcomes) && !autoEnds.has(message.channel) && !deadLetters.has(message.id),
    )
    .filter(({ isAcknowledged, deliveries }) => !isAcknowledged && deliveries.every((one) => ended.has(one.consumer)));
}

/** Whether messages are still on their way: nobody has received them, or no transaction has processed them. */
export function hasPending(records: Records): boolean {
  const { messages, outcomes, transactionAcks } = records;
  const visible = new Set<string>();
  for (const { transaction, deliveries } of messages.values())
    if (transaction !== undefined && deliveries.length > 0) visible.add(transaction);
  const processed = new Set(transactionAcks.filter(({ transaction }) => visible.has(transaction!)).map(({ id }) => id));
  const isUnprocessed = (message: Message): boolean =>
    message.channel === 'relay' && mustArrive(message, outcomes) && !processed.has(message.id);
  return findMissing(records).length > 0 || [...messages.values()].some(isUnprocessed);
}
