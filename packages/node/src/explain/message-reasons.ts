import type { MessageTrace } from '@lockstep/api';
import type { BoundMessageDetails, DispatchDetails, HolderDetails, MessageDetails } from '@lockstep/core';

import { formatHeldMessages, describeConsumer, formatClient } from './consumer-text.ts';
import { messageDelay } from './delay-reasons.ts';
import type { DepartedMessage, ExplainInput } from './explain-input.ts';
import { retryObstacleText } from './retry-obstacles.ts';
import type { Reason } from './types.ts';
import { formatByteCount, formatCommand, formatDuration, formatQuantity } from './wording.ts';
import { readMessage, readMessageOrigin, splitDeadLetterReason } from '@lockstep/core';
import type { SchedulePorts } from './delay-reasons.ts';
import { holdingReason } from './branch-reasons.ts';

const deadLetterCauses: Readonly<Record<string, string>> = {
  'max-deliveries': 'it was returned as often as maxDeliveries allows',
  rejected: 'a consumer rejected it (NACK with action dead-letter, or requeue:false)',
};

export const lostConnectionsRemedy =
  'let consumers end with DISCONNECT, or set countLostConnections: false in the policy of the queue';

/** Maximum number of reasons about jobs that run alone. */
const aloneMax = 20;

function lostConnectionsReasons({ position, count, lostConnections, holder }: MessageDetails): readonly Reason[] {
  if (lostConnections === 0) return [];
  const alone = holder?.consumer?.runsAlone === position ? ', so it runs alone at its worker' : '';
  const text = `${lostConnections} of its ${formatQuantity(count, 'counted delivery', 'counted deliveries')} ended with a lost connection, not with a NACK${alone}. If the message does not crash its consumers, ${lostConnectionsRemedy}`;
  return [{ code: 'lost-connections', text, lostConnections, deliveries: count }];
}

/** Names the workers that get no waiting message because they have a job that runs alone. */
export function runsAloneReasons(dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const { ready, delayed, consumers } = dispatch;
  if (ready <= delayed) return [];
  const workers = consumers.filter(({ state, runsAlone }) => state === 'served' && runsAlone !== undefined);
  return workers.slice(0, aloneMax).map((worker) => {
    const consumer = describeConsumer(input, dispatch, worker);
    const id = String(worker.runsAlone);
    const text = `${formatClient(consumer)} gets no further job until message ${id} has ended. That job runs alone, because workers have lost their connection with it twice, or once and this is its last attempt. Wait for it, or start another worker. If deploys cause the losses, ${lostConnectionsRemedy}`;
    return { code: 'runs-alone', text, ready, consumer, id };
  });
}

export function summarizeMessage({ destination, size, count, holder }: MessageDetails): string {
  const who = holder?.state === 'ready' ? 'waits, held by no consumer, ' : '';
  return `${who}in ${destination}, ${formatByteCount(size)}, ${count === 0 ? 'no delivery' : formatQuantity(count, 'delivery', 'deliveries')} counted`;
}

/** Topic messages that nobody stores can't be found by their id. */
export function notStoredReason(id: string): Reason {
  const text = `${id} is a topic message that is not stored: it was delivered to the subscribers at that time and discarded. Ask about the topic instead`;
  return { code: 'not-stored', text };
}

/** The message has been forwarded to other brokers. */
export function departureReasons({ transfers }: DepartedMessage): readonly Reason[] {
  return transfers.map(({ link, broker, id }) => {
    const remoteId =
      id === null
        ? 'its id there is unknown: the link is down, or that broker is not Lockstep or no longer knows it'
        : `its id there is ${id}: ask broker ${broker} with \`lockstep explain ${id}\``;
    return {
      code: 'left',
      text: `it was forwarded to broker ${broker} through link ${link}; ${remoteId}`,
      link,
      broker,
      id,
    };
  });
}

/**
 * The message does not exist. `newest` is the highest index so far. `mayHaveLeft`: it may have left through a link so
 * long ago that no node remembers.
 */
export function unknownMessageReason(id: number, newest: number, mayHaveLeft: boolean): Reason {
  const departure = mayHaveLeft
    ? ' it was forwarded through a link so long ago that this broker does not remember it,'
    : '';
  const text =
    id > newest
      ? `message ${id} has never existed: the highest id so far is at most ${newest}`
      : `message ${id} does not exist: it was acknowledged, discarded or removed, or it expired,${departure} or there never was a message with that id. \`lockstep queues NAME\` shows where the messages of a queue went`;
  return { code: 'unknown-message', text, newest };
}

/** One queue does not have the message. Other queues may still have their copies. */
export function notInQueueReason(id: number, queue: string, newest: number): Reason {
  const text = `message ${id} is not in ${queue}: ${formatCommand('queues', queue)} shows where the messages of the queue went`;
  return { code: 'unknown-message', text, newest };
}

/**
 * Why the message does not move. The caller adds the reasons of its queue. `dispatch` describes that queue; null on a
 * slave.
 */
export function messageReasons(
  message: MessageDetails,
  dispatch: DispatchDetails | null,
  input: ExplainInput,
): readonly Reason[] {
  const reasons: Reason[] = [];
  const { deadLetter, destination, count, holder } = message;
  if (deadLetter !== null) {
    const { originalDestination } = deadLetter;
    const cause = splitDeadLetterReason(deadLetter.reason);
    const { reason, error } = cause;
    const obstacle = retryObstacleText(deadLetter);
    const remedy =
      obstacle === null
        ? `when the cause is fixed, ${formatCommand('retry', destination)} returns all dead letters of that queue; or consume ${destination}`
        : `Retry leaves it here, because ${obstacle}`;
    const text = `it is a dead letter, from ${originalDestination}: ${deadLetterCauses[reason] ?? reason}. Dead letters stay until they are moved or consumed: ${remedy}`;
    // The consumer's own words come last, so that nobody takes them for the broker's.
    const reported = error === undefined ? '' : `. The consumer reported: ${error}`;
    reasons.push({ code: 'dead-letter', text: text + reported, ...cause, originalDestination, deliveries: count });
  }
  reasons.push(...messageDelay(message, input));
  if (message.bound !== null) reasons.push(boundReason(message.bound, 1));
  if (message.branch !== undefined) reasons.push(holdingReason(message.branch, input));
  else if (holder !== null && dispatch !== null) reasons.push(...holderReasons(holder, message, dispatch, input));
  return [...reasons, ...lostConnectionsReasons(message)];
}

/** Messages are being transferred through a link. */
export function boundReason({ link, broker }: Pick<BoundMessageDetails, 'link' | 'broker'>, messages: number): Reason {
  const pronoun = messages === 1 ? 'it' : 'them';
  const subject = messages === 1 ? 'it is' : `${formatQuantity(messages, 'message')} are`;
  const text = `${subject} on the way to broker ${broker} through link ${link}. No consumer here gets ${pronoun} until that broker has accepted or returned ${pronoun}. Check the link with \`lockstep links\`. If it was removed, add it again under the same name. If that broker never returns, make ${pronoun} available here again with \`lockstep links release ${link}\`; what that broker has already received is then delivered twice`;
  return { code: 'bound', text, link, broker, messages };
}

function holderReasons(
  { state, consumer, sinceMs, waitsFor }: HolderDetails,
  { group, destination }: MessageDetails,
  dispatch: DispatchDetails,
  input: ExplainInput,
): Reason[] {
  const holder = consumer === null ? null : describeConsumer(input, dispatch, consumer);
  switch (state) {
    case 'bound':
      return [];
    case 'ready': {
      const which = group === null ? '' : ` ${group}`;
      if (waitsFor !== undefined) {
        const text = `it waits until message ${waitsFor} of its group${which} (JMSXGroupID) has left the queue, because the policy has strictGroupOrder: see ${formatCommand('explain', destination, String(waitsFor))}`;
        return [{ code: 'group-order', text, count: 1, waitsFor, group }];
      }
      if (holder === null || consumer?.isFull !== true) return [];
      if (holder.node === '') {
        const text = `its group${which} (JMSXGroupID) belongs to a consumer at another broker, and the link can take no more now: see \`lockstep links\`, and \`lockstep explain\` at that broker`;
        return [{ code: 'group-held', text, ready: 1, consumer: holder, group }];
      }
      const text = `its group${which} (JMSXGroupID) belongs to ${formatClient(holder)}, which can take no more: it holds ${formatHeldMessages(holder)}. It must acknowledge them; if it hangs, stop it, and the group moves to another consumer`;
      return [{ code: 'group-held', text, ready: 1, consumer: holder, group }];
    }
    case 'set-aside': {
      const text =
        'it could not be read from the disk and is tried again within an hour. The log of the node that tried gives the cause. Check the disks, then retry at once with `lockstep transfer`';
      return [{ code: 'unreadable', text, messages: 1 }];
    }
    case 'settling': {
      const who = holder === null ? 'a client' : formatClient(holder);
      const text = `${who} has acknowledged or returned it, and a majority of the members is still storing that`;
      return [{ code: 'settling', text, messages: 1, consumer: holder }];
    }
    case 'held': {
      const forMs = sinceMs === null ? null : Math.max(0, input.nowMs - sinceMs);
      const since = forMs === null ? '' : ` for ${formatDuration(forMs)}`;
      const who = holder === null ? 'a consumer' : formatClient(holder);
      const advice =
        consumer?.state === 'away'
          ? describeAwayNode(consumer.node, input)
          : 'It must acknowledge or return it; if it hangs, stop it, and the message is redelivered to another consumer';
      return [{ code: 'held', text: `${who} has held it${since}. ${advice}`, forMs, consumer: holder }];
    }
  }
}

function describeAwayNode(node: string, input: ExplainInput): string {
  const left = input.leaseLeftMs(node);
  const until = left === null ? '' : ` in ${formatDuration(left)}, when the node's lease expires`;
  return `Node ${node} can't be reached: the message is redelivered to another consumer${until}`;
}

/**
 * Reads from the message's record which brokers have forwarded it. Null if the record can't be read or has been removed
 * meanwhile.
 */
export async function readMessageTrace(
  message: MessageDetails,
  readRecords: SchedulePorts['readRecords'],
): Promise<MessageTrace | null> {
  const [record] = await readRecords([message.position]);
  if (!(record instanceof Uint8Array)) return null;
  return { destination: message.destination, ...readMessageOrigin(readMessage(record, message)) };
}
