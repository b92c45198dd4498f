/** The rule that the counts of each queue agree with the clients' history. */
import type { LeaveReason } from '@lockstep/core';

import { deadLetterChannel } from './history.ts';
import type { HistoryEvent, QueueRole } from './history.ts';
import { copiesMax } from './records.ts';
import type { Message, Records } from './records.ts';

type Counted = Extract<HistoryEvent, { readonly type: 'counted' }>;
/** The minimum and the maximum, both included. */
type Range = readonly [number, number];
type Ranges = Readonly<Partial<Record<'entered' | LeaveReason, Range>>>;

/** What the clients' histories prove about one message. */
interface Evidence {
  /** The message has certainly entered its queue. */
  readonly isCounted: boolean;
  /** The most copies that the SENDs of this message can have stored. */
  readonly copies: number;
  /** The number of ACKs that can have taken effect. */
  readonly acks: number;
  /** The reason for which the message can leave its queue without an ACK. */
  readonly otherReason: 'expired' | 'autoAcknowledged' | null;
  /** An ACK has certainly removed the message. */
  readonly isAcknowledged: boolean;
  /** The message was found in a dead letter queue. */
  readonly isDeadLetter: boolean;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);

/** Returns a function that gives the evidence about a message. */
function examine({ events, outcomes, autoEnds, deadLetters }: Records): (message: Message) => Evidence {
  const isAborted = (transaction?: string): boolean =>
    transaction !== undefined && outcomes.get(transaction) === 'aborted';
  const acks = new Map<string, number>();
  for (const event of events)
    if (event.type === 'acknowledged' && !isAborted(event.transaction))
      acks.set(event.id, (acks.get(event.id) ?? 0) + 1);
  return (message) => {
    const { id, channel, transaction, confirmedMs, ttlMs, deliveries, settledBy } = message;
    const isConfirmed = transaction === undefined ? confirmedMs !== null : outcomes.get(transaction) === 'committed';
    const otherReason = ttlMs === undefined ? (autoEnds.has(channel) ? 'autoAcknowledged' : null) : 'expired';
    // The receipt of an ACK does not prove that this ACK has removed the message. The message may have expired just
    // before, or the node of an earlier consumer may have settled it late.
    const mayHaveLeft = ttlMs !== undefined || (otherReason !== null && deliveries.some(({ isMarked }) => isMarked));
    return {
      isCounted: isConfirmed || deliveries.length > 0,
      copies: isAborted(transaction) ? 0 : copiesMax(message),
      acks: acks.get(id) ?? 0,
      otherReason,
      isAcknowledged: settledBy.length > 0 && !mayHaveLeft,
      isDeadLetter: deadLetters.has(id),
    };
  };
}

/**
 * The counts that the clients' histories allow for a queue that holds `depth` messages. Counts without a range must be
 * 0.
 */
function rangesOf({ passesOn }: QueueRole, messages: readonly Evidence[], depth: number): Ranges {
  const counted = messages.filter(({ isCounted }) => isCounted);
  const entered: Range = [counted.length, sum(messages.map(({ copies }) => copies))];
  if (passesOn !== undefined) return { entered, [passesOn]: [entered[0] - depth, entered[1]] };
  const withoutAck = (reason: Evidence['otherReason']): Range => [
    counted.filter(({ otherReason, acks }) => otherReason === reason && acks === 0).length - depth,
    sum(messages.map((one) => (one.otherReason === reason ? one.copies - Number(one.isAcknowledged) : 0))),
  ];
  return {
    entered,
    acknowledged: [
      counted.filter(({ isAcknowledged }) => isAcknowledged).length,
      sum(messages.map(({ copies, acks }) => Math.min(copies, acks))),
    ],
    autoAcknowledged: withoutAck('autoAcknowledged'),
    expired: withoutAck('expired'),
    deadLettered: [
      counted.filter(({ isDeadLetter }) => isDeadLetter).length,
      sum(messages.map(({ isDeadLetter, copies }) => (isDeadLetter ? copies : 0))),
    ],
  };
}

/**
 * Leaves out the reasons for which no message has left, because a node of an earlier version does not know all reasons.
 */
function describeCounts({ depth, account }: Counted['nodes'][number]): string {
  const left = Object.fromEntries(Object.entries(account?.left ?? {}).filter(([, count]) => count !== 0));
  return JSON.stringify([depth, account && { ...account, left }]);
}

function findInQueue({ role, nodes }: Counted, messages: readonly Evidence[]): readonly string[] {
  const { queue, depth, account } = nodes[0]!;
  const texts = nodes.map(describeCounts);
  if (new Set(texts).size > 1)
    return [`${queue}: the nodes differ: ${nodes.map(({ node }, i) => `${node} has ${texts[i]}`).join(', ')}`];
  const ranges = rangesOf(role, messages, depth);
  if (account === null) return ranges.entered![0] > 0 ? [`${queue} has no counts`] : [];
  const left = sum(Object.values(account.left));
  const found = Object.entries({ entered: account.entered, ...account.left }).flatMap(([name, count]) => {
    const [least, most] = ranges[name as keyof Ranges] ?? [0, 0];
    if (count >= least && count <= most) return [];
    return [`${queue}: ${name} is ${count}, and the clients saw ${Math.max(0, least)} to ${most}`];
  });
  if (account.entered === left + depth) return found;
  return [`${queue}: ${account.entered} have entered, ${left} have left, and ${depth} are present`, ...found];
}

/** What a dead letter proves about the queue in which it was found. Its finder acknowledges it. */
function asFound(evidence: Evidence): Evidence {
  return { ...evidence, acks: evidence.copies, otherReason: null, isAcknowledged: true, isDeadLetter: false };
}

/** Counts of queues that differ between nodes, do not balance, or contradict what the clients have seen. */
export function findMiscounted(records: Records): readonly string[] {
  const evidenceOf = examine(records);
  const messages = [...records.messages.values()];
  return records.events.flatMap((event) => {
    if (event.type === 'imbalance') return [`a node has raised an alarm: ${event.line}`];
    if (event.type !== 'counted') return [];
    if (event.role.channel === deadLetterChannel)
      return findInQueue(
        event,
        messages
          .map(evidenceOf)
          .filter(({ isDeadLetter }) => isDeadLetter)
          .map(asFound),
      );
    return findInQueue(event, messages.filter(({ channel }) => channel === event.role.channel).map(evidenceOf));
  });
}
