import { deadLetterChannel } from '../history.ts';
import type { ChaosEvent, SentMessage } from '../history.ts';

export type TransactionOutcome = 'committed' | 'unknown' | 'aborted';
type Of<T extends ChaosEvent['type']> = Extract<ChaosEvent, { readonly type: T }>;

/** All that happened to one message. */
export interface Message extends SentMessage {
  /** SENDs, the first of which says what the message is. */
  sends: number;
  /** Its first SEND. */
  readonly sentMs: number;
  /** Its last receipt; null: none came. */
  confirmedMs: number | null;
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
  /** Delivered, but never sent. */
  readonly unknownIds: readonly string[];
  readonly stranded: ReadonlySet<string>;
  /** Consumers whose connections have ended. */
  readonly ended: ReadonlySet<string>;
  /** Messages that were found in a dead letter queue. That is no delivery. */
  readonly deadLetters: ReadonlySet<string>;
  /** By channel. */
  readonly autoEnds: ReadonlyMap<string, Of<'autoEnded'>>;
  readonly events: readonly ChaosEvent[];
}

function outcomesOf(events: readonly ChaosEvent[]): Map<string, TransactionOutcome> {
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
 * Consumers at a node whose lease expired. What they held went to others as redelivered, and when the node is back, the
 * broker accepts the acknowledgements of both.
 */
function strandedOf(events: readonly ChaosEvent[]): ReadonlySet<string> {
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

export function recordsOf(history: readonly ChaosEvent[]): Records {
  const found = history
    .filter((event) => event.type === 'delivered')
    .filter((one) => one.channel === deadLetterChannel);
  const finders = new Set(found.map(({ consumer }) => consumer));
  const events = history
    .filter((event) => !('consumer' in event && finders.has(event.consumer)))
    .sort((a, b) => a.atMs - b.atMs);
  const outcomes = outcomesOf(events);
  const messages = new Map<string, Message>();
  const unknownIds: string[] = [];
  const transactionAcks: Of<'acknowledged'>[] = [];
  // Lines of other processes come late, but their times are right; only SENDs must be known before the rest.
  for (const event of events) {
    if (event.type !== 'sent') continue;
    const known = messages.get(event.id);
    if (known !== undefined) known.sends++;
    else
      messages.set(event.id, {
        ...event,
        sends: 1,
        sentMs: event.atMs,
        confirmedMs: null,
        deliveries: [],
        isAcknowledged: false,
        settledBy: [],
      });
  }
  for (const event of events) {
    if (!('id' in event) || event.type === 'sent') continue;
    const message = messages.get(event.id);
    if (message === undefined) {
      if (event.type === 'delivered') unknownIds.push(event.id);
    } else if (event.type === 'confirmed') message.confirmedMs = event.atMs;
    else if (event.type === 'delivered') message.deliveries.push(event);
    else if (event.type === 'settled') message.settledBy.push(event.consumer);
    else {
      message.isAcknowledged = true;
      if (event.transaction === undefined) continue;
      transactionAcks.push(event);
      if (outcomes.get(event.transaction) === 'committed') message.settledBy.push(event.consumer);
    }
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

/** The broker has promised to deliver it. */
export function mustArrive(message: Message, outcomes: Records['outcomes']): boolean {
  if (message.ttlMs !== undefined || message.mayBeLost === true) return false;
  if (message.transaction === undefined) return message.confirmedMs !== null;
  return outcomes.get(message.transaction) === 'committed';
}

/** The most messages that its SENDs can have made. */
export function copiesMax(message: Message): number {
  return message.isUnique === true ? 1 : message.sends;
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
