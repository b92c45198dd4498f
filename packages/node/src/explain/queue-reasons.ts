import type { ConsumerDetails, DispatchDetails, QueueDetails, DeadLetterCounts } from '@lockstep/core';
import { bareName, hostOf, inHostOf, isForwardQueue, mentionsExchange, plainName, suggestName } from '@lockstep/kernel';

import { countBacklog } from '../history/backlog-growth.ts';
import { formatWhereabouts } from './account-reasons.ts';
import {
  formatHeldMessages,
  describeConsumer,
  describeConsumers,
  slowBytes,
  formatClient,
  formatFlowAdvice,
  formatGrowth,
  chooseFlowRemedy,
} from './consumer-text.ts';
import type { ConsumerDescription, QueueFlow } from './consumer-text.ts';
import { delayedReason } from './delay-reasons.ts';
import type { ExplainInput, QueueWithTrend } from './explain-input.ts';
import { formatFailures } from './failure-reasons.ts';
import { forwardReasons, linkReasons } from './link-reasons.ts';
import { boundReason, lostConnectionsRemedy, runsAloneReasons } from './message-reasons.ts';
import { retryText } from './retry-obstacles.ts';
import type { Reason } from './types.ts';
import { formatByteCount, formatCommand, formatDuration, formatList, formatQuantity } from './wording.ts';
import { preparedReasons } from './branch-reasons.ts';

/** The state of the queue in one line. */
export function summarizeQueue({ depth, bytes, dispatch, recentFailures }: QueueDetails): string {
  const size = depth === 0 ? 'no messages' : `${formatQuantity(depth, 'message')} (${formatByteCount(bytes)})`;
  if (dispatch === null) return size;
  const { ready, delayed, consumers, awaited } = dispatch;
  const consumerText = consumers.length === 0 ? 'no consumers' : formatQuantity(consumers.length, 'consumer');
  if (awaited.length > 0) return `${size}; ${consumerText} known so far`;
  const waiting = [`${countDue(dispatch)} ready`, ...(delayed === 0 ? [] : [`${delayed} delayed`])];
  const parts = depth === 0 ? [size] : [size, ...waiting, `${depth - ready} unacknowledged or being settled`];
  const failures = recentFailures === undefined ? '' : `; ${formatFailures(recentFailures)}`;
  return `${parts.join(', ')}; ${consumerText}${failures}`;
}

/**
 * Why the queue's messages move or do not, as the master sees it. `nearest` is an existing queue with a similar name.
 */
export function queueReasons(queue: QueueWithTrend, input: ExplainInput, nearest: string | null): readonly Reason[] {
  const { dispatch } = queue;
  if (dispatch === null) return [];
  const bound = queue.bound.map((one) => boundReason(one, one.messages));
  if (isForwardQueue(queue.name) && queue.depth > 0)
    return withLinkGrowth(queue, [...pausedReason(queue), ...bound, ...forwardReasons(queue.name, dispatch, input)]);
  const reasons = [
    ...awaitedReason(queue, dispatch, input),
    ...pausedReason(queue),
    ...bound,
    ...preparedReasons(queue, input),
    ...slowReasons(dispatch, input),
    ...linkReasons(queue.name, dispatch, input, queue.paused),
    ...deliveryLimitReason(dispatch),
    ...runsAloneReasons(dispatch, input),
    ...waitingReasons(queue, dispatch, input, nearest),
    ...groupReasons(dispatch, input),
    ...groupOrderReason(dispatch),
    ...notSelectedReason(queue, dispatch),
    ...exclusiveReason(dispatch, input),
    ...awayReasons(dispatch, input),
    ...joiningReason(dispatch),
    ...delayedReason(dispatch, input),
    ...heldReasons(queue, dispatch, input),
    ...unreadableReason(dispatch),
  ];
  const isUnexplained = queue.growth !== undefined && reasons.every(({ code }) => incidentalCodes.has(code));
  const all = reasons.length === 0 || isUnexplained ? [idleReason(queue, dispatch), ...reasons] : reasons;
  if (!keepsUp(queue, dispatch, input)) {
    const namesHolder = all.some(({ code }) => holderCodes.has(code));
    if (!namesHolder) all.unshift(...hangingReason(dispatch, input));
  } else markNormal(all, workingCodes);
  if (dispatch.delayed > 0 && countDue(dispatch) === 0) markNormal(all, demandCodes);
  return withLinkGrowth(queue, all);
}

/** If the backlog for another broker grows, the reason `far-consumers` says so, and becomes the first reason. */
function withLinkGrowth({ growth, paused }: QueueWithTrend, reasons: readonly Reason[]): readonly Reason[] {
  const far = reasons.find(({ code, isNormal }) => code === 'far-consumers' && isNormal !== true);
  if (growth === undefined || paused || far === undefined) return reasons;
  const text = `${far.text}. ${formatGrowth(growth)}: the link or the consumers beyond it are too slow`;
  return [{ ...far, text }, ...reasons.filter((reason) => reason !== far)];
}

function markNormal(reasons: Reason[], codes: ReadonlySet<Reason['code']>): void {
  for (const [i, reason] of reasons.entries()) if (codes.has(reason.code)) reasons[i] = { ...reason, isNormal: true };
}

/**
 * Names the consumer that has held a message longest, if it may hang. The reason `windows-full` misses a hanging
 * consumer that has room for more messages.
 */
function hangingReason(dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const [consumer] = describeConsumers(input, dispatch, dispatch.consumers);
  if (consumer === undefined || (consumer.longestMs ?? 0) < hangMs) return [];
  const text = `${formatClient(consumer)} holds ${formatHeldMessages(consumer)}. If it hangs, stop it: its messages are then redelivered to others`;
  return [{ code: 'held', text, forMs: consumer.longestMs, consumer }];
}

/** Reasons that name a consumer that holds messages. */
const holderCodes: ReadonlySet<Reason['code']> = new Set(['windows-full', 'all-held', 'group-held', 'runs-alone']);

/** Reasons that do not matter while no message is due. */
const demandCodes: ReadonlySet<Reason['code']> = new Set(['no-consumer', 'far-consumers', 'far-consumers-lost']);

/** Reasons that do not say why the messages that are due pile up in front of a consumer. */
const incidentalCodes: ReadonlySet<Reason['code']> = new Set(['delayed', 'link-down', 'prepared']);

/** Reasons that also apply for moments while consumers work as they should. */
const workingCodes: ReadonlySet<Reason['code']> = new Set([
  'windows-full',
  'all-held',
  'group-held',
  'group-order',
  'delivery-limit',
  'outpaced',
]);
/** A consumer that holds a message for this time may hang. */
const hangMs = 10_000;

/** Whether no consumer seems to hang, and no backlog builds up. */
function keepsUp(
  queue: QueueWithTrend,
  { consumers, reachedLimit }: DispatchDetails,
  { nowMs }: ExplainInput,
): boolean {
  if (consumers.some(({ longestSinceMs }) => longestSinceMs !== null && nowMs - longestSinceMs >= hangMs)) return false;
  const flow = flowOf(queue, consumers);
  const backlog = countBacklog(queue);
  // With so few messages, the rates prove nothing: a single message makes one rate exceed the other.
  if (backlog <= consumers.length) return true;
  // A burst that the consumers finish within a second is not a backlog either.
  if (backlog <= flow.outPerSecond && flow.inPerSecond <= 2 * flow.outPerSecond) return true;
  if (queue.growth !== undefined) return false;
  // Nothing leaves until the next period of a rate limit, so every arrival adds to the backlog.
  if (reachedLimit?.policy === 'rateLimit' && flow.outPerSecond === 0) return flow.inPerSecond === 0;
  const remedy = chooseFlowRemedy(flow);
  return remedy === 'none' || remedy === 'acknowledge';
}

/** The messages that are due, and that no consumer holds. */
function countDue({ ready, delayed }: DispatchDetails): number {
  return Math.max(0, ready - delayed);
}

function formatWaiting(messages: number): string {
  return `${formatQuantity(messages, 'message')} ${messages === 1 ? 'waits' : 'wait'}`;
}

function consumersInState(dispatch: DispatchDetails, state: ConsumerDetails['state']): readonly ConsumerDetails[] {
  return dispatch.consumers.filter((one) => one.state === state);
}

function awaitedReason({ name }: QueueDetails, dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const { awaited, deliversEarly = false } = dispatch;
  if (awaited.length === 0) return [];
  const nodes = awaited.map((node) => ({ node, leaseLeftMs: input.leaseLeftMs(node) }));
  const leaseTimes = nodes.flatMap(({ leaseLeftMs }) => (leaseLeftMs === null ? [] : [leaseLeftMs]));
  const latest =
    leaseTimes.length === 0
      ? ''
      : `, or until ${leaseTimes.length === 1 ? 'its lease expires' : 'their leases expire'} in ${formatDuration(Math.max(...leaseTimes))}`;
  const waitingNodes = awaited.length === 1 ? `node ${awaited[0]}` : `nodes ${formatList(awaited)}`;
  const until = awaited.length === 1 ? 'that node connects' : 'those nodes connect';
  const waiting = deliversEarly
    ? 'newer messages are delivered, but the oldest ones and those with a group wait'
    : `no message of ${name} is delivered`;
  const text = `the master is new, and clients of ${waitingNodes} may hold messages of ${name}: ${waiting} until ${until}${latest}. Delivery then continues automatically; to speed it up, start ${waitingNodes} or repair the network`;
  return [{ code: 'queue-waits', text, nodes }];
}

export function pausedReason({ name, paused, depth }: QueueDetails): readonly Reason[] {
  if (!paused) return [];
  const text = `${name} is paused: its messages are not delivered, and new ones wait. Continue with ${formatCommand('resume', name)}`;
  return [{ code: 'paused', text, depth }];
}

/**
 * Returns the rates by which the consumers' speed is judged. Messages that expire or are displaced do not count as
 * leaving, and a delayed message counts as arriving when it becomes due.
 */
function flowOf(queue: QueueWithTrend, consumers: readonly ConsumerDetails[]): QueueFlow {
  const { growth, delayedPerSecond = 0, consumedPerSecond: outPerSecond } = queue;
  const inPerSecond = Math.max(0, queue.inPerSecond - delayedPerSecond);
  const held = consumers.reduce((sum, { messages }) => sum + messages, 0);
  const flow = { inPerSecond, outPerSecond, consumers: consumers.length, held };
  if (growth === undefined) return flow;
  return { ...flow, growth, inPerSecond: outPerSecond + (1000 * growth.messages) / growth.spanMs };
}

/** Number of queue names among which a similar name is searched. */
const candidatesMax = 10_000;

/** Returns the visible queue that was probably meant; null: none is similar. */
export function findSimilarName(
  name: string,
  queues: Iterable<string>,
  isVisible: (queue: string) => boolean = () => true,
): string | null {
  const names: string[] = [];
  const host = hostOf(name);
  for (const one of queues)
    if (one !== name && hostOf(one) === host && isVisible(one) && names.push(plainName(one)) === candidatesMax) break;
  const nearest = suggestName(plainName(name), names);
  return nearest === undefined ? null : inHostOf(name, nearest);
}

/** `nearest` is an existing queue with a similar name. */
export function unknownDestinationReason(name: string, nearest: string | null): Reason {
  const check = mentionsExchange(name)
    ? 'for an exchange, ask about its topic, such as /topic/chat.KEY'
    : 'check the name';
  const hint = nearest === null ? check : `did you mean ${nearest}?`;
  const text = `${name} is unknown: it has no messages and no consumers; ${hint}`;
  return { code: 'unknown-destination', text, nearest };
}

/** Why ready messages are not delivered. */
function waitingReasons(
  queue: QueueWithTrend,
  dispatch: DispatchDetails,
  input: ExplainInput,
  nearest: string | null,
): readonly Reason[] {
  const { name, known } = queue;
  const { ready, consumers, awaited } = dispatch;
  // The nodes that have not attached to the new master yet may have consumers.
  if (consumers.length === 0 && awaited.length > 0) return [];
  if (consumers.length === 0 && queue.depth === 0 && !known) {
    return [unknownDestinationReason(name, nearest)];
  }
  if (ready === 0) return [];
  if (consumers.every(({ state }) => state === 'leaving')) {
    if (input.links.remoteDemand(name).length + input.links.lostDemand(name).length > 0) return [];
    const barred = dispatch.isBarredFromNamed
      ? `. The subscription with x-queue-name:${bareName(plainName(name))} does not get its messages, because the permissions for its topic differ from those for the queue; to pass them on, set \`subscribeByName\` in the policy of the queue`
      : '';
    const due = countDue(dispatch);
    const text = `${due === 0 ? 'no message is due yet' : formatWaiting(due)}, and ${name} has no consumer: start one${barred}`;
    return [{ code: 'no-consumer', text, ready }];
  }
  const served = consumersInState(dispatch, 'served');
  // More consumers do not help at a limit of the policy, or while no message is due.
  if (dispatch.reachedLimit !== undefined || countDue(dispatch) === 0) return [];
  if (served.every(({ runsAlone }) => runsAlone !== undefined) || served.some(({ isFull }) => !isFull)) return [];
  if (served.every(({ pulls, messages }) => pulls && messages === 0)) {
    const text = `${formatWaiting(countDue(dispatch))}: its consumers pull single messages (lockstep-pull), and none asks for one at the moment`;
    return [{ code: 'no-consumer', text, ready }];
  }
  const named = describeConsumers(input, dispatch, served);
  const subject = consumers.length === 1 ? 'its only consumer' : 'the only consumer that may get them';
  const holding =
    served.length === 1
      ? `${subject}, ${formatClient(named[0]!)}, holds ${formatHeldMessages(named[0]!)}`
      : `each of its ${served.length} consumers has reached its limit of unacknowledged messages; ${formatOldestHolder(named[0]!, served.length)}`;
  const { inPerSecond, outPerSecond } = queue;
  const text = `${formatWaiting(countDue(dispatch))}: ${holding}. ${formatFlowAdvice(flowOf(queue, served))}`;
  const rates = { inPerSecond, outPerSecond };
  return [{ code: 'windows-full', text, ready, count: served.length, consumers: named, ...rates }];
}

/** One consumer uses the queue exclusively, while others could take the messages that it does not take. */
function exclusiveReason(dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const exclusive = dispatch.consumers.find((one) => one.exclusive);
  const standby = consumersInState(dispatch, 'standby').length;
  if (exclusive === undefined || standby === 0 || countDue(dispatch) === 0) return [];
  const named = describeConsumer(input, dispatch, exclusive);
  const { node, session, client } = named;
  const others = `${formatQuantity(standby, 'other consumer')} ${standby === 1 ? 'is' : 'are'} on standby`;
  const text = `${formatClient(named)} uses the queue exclusively (activemq.exclusive): ${others} and would get messages if it left`;
  return [{ code: 'exclusive', text, node, session, client, standby }];
}

function awayReasons(dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const awayConsumers = consumersInState(dispatch, 'away');
  return [...new Set(awayConsumers.map(({ node }) => node))].map((node) => {
    const consumers = awayConsumers.filter((one) => one.node === node);
    const held = consumers.reduce((sum, { messages }) => sum + messages, 0);
    const leaseLeftMs = input.leaseLeftMs(node);
    const until =
      leaseLeftMs === null ? '' : `; their unacknowledged messages are redelivered in ${formatDuration(leaseLeftMs)}`;
    const what = `${formatQuantity(consumers.length, 'consumer')} (with ${formatQuantity(held, 'unacknowledged message')})`;
    const text = `node ${node} can't be reached: its ${what} can't receive messages${until}. Start the node, or repair the network between it and the master`;
    return { code: 'node-away', text, node, count: consumers.length, messages: held, leaseLeftMs };
  });
}

function joiningReason(dispatch: DispatchDetails): readonly Reason[] {
  const joiningConsumers = consumersInState(dispatch, 'joining');
  if (joiningConsumers.length === 0) return [];
  const text = `${formatQuantity(joiningConsumers.length, 'consumer')} ${joiningConsumers.length === 1 ? 'has' : 'have'} just subscribed and will get messages as soon as a majority of the members has stored the subscription. This takes milliseconds unless a disk is slow`;
  return [{ code: 'consumer-joining', text, count: joiningConsumers.length }];
}

/** No message is ready: all that are due are held by consumers or being settled. */
function heldReasons(queue: QueueWithTrend, dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const { depth, branches = [] } = queue;
  const { consumers } = dispatch;
  const settling = branches.reduce((left, { positions }) => left - positions.length, dispatch.settling);
  if (depth === 0 || countDue(dispatch) > 0) return [];
  const holding = consumers.filter(({ messages }) => messages > 0);
  const held = holding.reduce((sum, { messages }) => sum + messages, 0);
  const reasons: Reason[] = [];
  if (held > 0) {
    const named = describeConsumers(input, dispatch, holding);
    const flow = flowOf(queue, holding);
    let advice = 'If it hangs, stop it: its messages are then redelivered to others';
    if (keepsUp(queue, dispatch, input)) advice = 'This is normal while consumers work';
    else if (chooseFlowRemedy(flow) === 'consumers')
      advice = `${formatFlowAdvice(flow)}; a smaller prefetch-count leaves some for the others`;
    const text = `no message is ready: ${formatQuantity(holding.length, 'consumer')} ${holding.length === 1 ? 'holds' : 'hold'} ${formatQuantity(held, 'unacknowledged message')}: ${formatOldestHolder(named[0]!, holding.length)}. ${advice}`;
    reasons.push({ code: 'all-held', text, messages: held, count: holding.length, consumers: named });
  }
  if (settling > 0) {
    const text = `${formatQuantity(settling, 'message')} ${settling === 1 ? 'has' : 'have'} been acknowledged, and a majority of the members is still storing the acknowledgement`;
    reasons.push({ code: 'settling', text, messages: settling });
  }
  return reasons;
}

function formatOldestHolder(consumer: ConsumerDescription, count: number): string {
  return count === 1
    ? `${formatClient(consumer)} holds ${formatHeldMessages(consumer)}`
    : `${formatClient(consumer)} has held messages longest: ${formatHeldMessages(consumer)}`;
}

function unreadableReason({ setAside }: DispatchDetails): readonly Reason[] {
  if (setAside === 0) return [];
  const text = `${formatQuantity(setAside, 'message')} could not be read from the disk and ${setAside === 1 ? 'is' : 'are'} tried again within an hour. The nodes' logs name ${setAside === 1 ? 'it' : 'them'} ("can't be read"). Check the disks, then retry at once with \`lockstep transfer\``;
  return [{ code: 'unreadable', text, messages: setAside }];
}

function slowReasons({ consumers }: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const keys = new Set(consumers.map(({ node, consumer }) => `${node} ${consumer}`));
  return input.nodes.flatMap(({ node, subscriptions }) =>
    subscriptions
      .filter(({ consumer, unsentBytes }) => unsentBytes >= slowBytes && keys.has(`${node} ${consumer}`))
      .map((subscription) => {
        const { session, client, unsentBytes } = subscription;
        const text = `${formatClient({ ...subscription, node })} does not read its messages: ${formatByteCount(unsentBytes)} wait to be sent to it. Check that client and the network to it`;
        return { code: 'slow-socket', text, node, session, client, unsentBytes } as const;
      }),
  );
}

function idleReason(queue: QueueWithTrend, dispatch: DispatchDetails): Reason {
  const { ready, consumers, expired } = dispatch;
  const { name, depth, inPerSecond, outPerSecond } = queue;
  const consumerText = formatQuantity(consumers.length, 'consumer');
  const flow = flowOf(queue, consumers);
  if (depth > 0 && (queue.growth !== undefined || chooseFlowRemedy(flow) === 'consumers')) {
    const text = `${formatWaiting(countDue(dispatch))}, and ${consumerText} ${consumers.length === 1 ? 'falls' : 'fall'} behind. ${formatFlowAdvice(flow)}`;
    return { code: 'outpaced', text, ready, count: consumers.length, inPerSecond, outPerSecond };
  }
  if (depth > 0) {
    const due = countDue(dispatch);
    const text = `nothing blocks the queue: ${formatQuantity(due, 'message')} ${due === 1 ? 'is' : 'are'} about to be delivered to ${consumerText}. Ask again to check the progress`;
    return { code: 'moving', text, ready };
  }
  const waiting = consumers.length === 0 ? 'it has no consumer now' : `new messages go to ${consumerText}`;
  const gone = formatWhereabouts(queue, expired);
  return { code: 'empty', text: `${name} is empty: ${gone}; ${waiting}`, ...(expired === 0 ? {} : { expired }) };
}

/** Maximum number of groups or selectors in a reason. */
const listedMax = 20;
/** Longer selectors are shortened. */
const selectorLengthMax = 100;

/** Messages wait for consumers that can take no more, because those consumers own the messages' groups. */
function groupReasons(dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const fullOwners = dispatch.consumers.filter(({ reserved, isFull }) => reserved > 0 && isFull);
  // Groups matter only if another consumer could take more.
  if (!dispatch.consumers.some(hasRoom)) return [];
  return fullOwners
    .toSorted((one, other) => other.reserved - one.reserved)
    .slice(0, listedMax)
    .map((owner) => {
      const consumer = describeConsumer(input, dispatch, owner);
      const { reserved: ready } = owner;
      const text = `${formatQuantity(ready, 'message')} ${ready === 1 ? 'waits' : 'wait'} for ${formatClient(consumer)}, which owns their groups (JMSXGroupID) and holds ${formatHeldMessages(consumer)}. It must acknowledge them; if it hangs, stop it, and its groups move to other consumers`;
      return { code: 'group-held', text, ready, consumer };
    });
}

/** Consumers could take more, but each group has only one open message. */
function groupOrderReason({ blockedGroups: count = 0, ready, delayed, consumers }: DispatchDetails): readonly Reason[] {
  if (count === 0 || ready === 0 || !consumers.some(hasRoom)) return [];
  const backOff = delayed === 0 ? '' : '. A message that has failed also holds its group during its redelivery delay';
  const text = `messages of ${formatQuantity(count, 'group')} (JMSXGroupID) wait until an earlier one of their group has left the queue, because the policy has strictGroupOrder. More consumers do not help; more groups or shorter jobs do${backOff}`;
  return [{ code: 'group-order', text, count }];
}

/** Messages are due, but the policy allows no further delivery. */
function deliveryLimitReason({ reachedLimit: reached, ready, delayed }: DispatchDetails): readonly Reason[] {
  if (reached === undefined || ready <= delayed) return [];
  const allowed =
    reached.policy === 'rateLimit'
      ? `${reached.limit} ${reached.limit === 1 ? 'delivery' : 'deliveries'} in ${formatDuration(reached.periodMs)}, and the next period begins in ${formatDuration(reached.forMs)}`
      : `${formatQuantity(reached.limit, 'unacknowledged message')} for all consumers together`;
  const text = `${formatWaiting(ready - delayed)}: the policy allows ${allowed}. More consumers do not help; a higher ${reached.policy} does`;
  return [{ code: 'delivery-limit', text, ready, ...reached }];
}

/** Consumers that could take more have selectors that match none of the waiting messages. */
function notSelectedReason(
  { name }: QueueDetails,
  { ready, delayed, consumers, blockedGroups }: DispatchDetails,
): readonly Reason[] {
  // A selector also finds nothing while the messages that it matches wait in strict groups.
  if (blockedGroups !== undefined) return [];
  let unreservedCount = ready - delayed;
  for (const { reserved } of consumers) unreservedCount -= reserved;
  const free = consumers.filter(hasRoom);
  if (unreservedCount <= 0 || free.length === 0 || free.some(({ selectsNone }) => !selectsNone)) return [];
  const selectors = [...new Set(free.map(({ selector }) => selector))].slice(0, listedMax);
  const [first = ''] = selectors;
  const shown = first.length > selectorLengthMax ? `${first.slice(0, selectorLengthMax)}…` : first;
  const which = selectors.length === 1 ? `the selector ${shown}` : `selectors such as ${shown}`;
  const who = free.length === 1 ? 'the only consumer with capacity' : `the ${free.length} consumers with capacity`;
  const text = `${formatQuantity(unreservedCount, 'message')} ${unreservedCount === 1 ? 'waits' : 'wait'} in ${name}, and ${who} (with ${which}) ${free.length === 1 ? 'selects' : 'select'} none of them: start a consumer with another selector, or without one`;
  return [{ code: 'not-selected', text, ready: unreservedCount, count: free.length, selectors }];
}

function hasRoom({ state, isFull }: ConsumerDetails): boolean {
  return state === 'served' && !isFull;
}

/** Maximum number of causes in the text. */
const causesMax = 5;

/** Why messages became dead letters. Each text follows words such as "3 of /queue/orders". */
const causes: Readonly<Record<string, string>> = {
  'max-deliveries': 'returned as often as maxDeliveries allows',
  rejected: 'rejected by a consumer',
  expired: 'expired before a consumer took them',
  'queue-full': 'sent while the queue was full',
};

function formatCause({ reason, messages, afterLostConnections: lost }: DeadLetterCounts['counts'][number]): string {
  const cause = causes[reason] ?? reason;
  if (reason !== 'max-deliveries' || lost === 0) return cause;
  const which = lost === messages ? '' : `for ${lost} of them, `;
  return `${cause} (${which}lost connections counted as deliveries: ${lostConnectionsRemedy})`;
}

/** The queue holds dead letters: lists their causes and the way to return them. */
export function deadLetterReasons({ name }: QueueDetails, { looked, counts }: DeadLetterCounts): readonly Reason[] {
  const messages = counts.reduce((sum, one) => sum + one.messages, 0);
  if (messages === 0) return [];
  const named = counts.slice(0, causesMax).map((one) => {
    return `${one.messages} of ${one.originalDestination}, ${formatCause(one)}`;
  });
  const more = counts.length > causesMax ? '; and others' : '';
  const scope = looked.isAll ? '' : ` among the oldest ${looked.messages} messages`;
  const text = `${formatQuantity(messages, 'dead letter')} ${messages === 1 ? 'is' : 'are'} here${scope}: ${named.join('; ')}${more}. ${retryText(name, counts, 'them to their original queues')}`;
  return [{ code: 'dead-letters', text, messages, causes: counts }];
}

/**
 * Reports the messages of the queue `name` that are dead letters in `deadLetterQueue`. `counts` covers all dead letters
 * there.
 */
export function diedReasons(
  name: string,
  deadLetterQueue: string,
  { looked, counts }: DeadLetterCounts,
): readonly Reason[] {
  const ofQueue = counts.filter(({ originalDestination }) => originalDestination === name);
  const messages = ofQueue.reduce((sum, one) => sum + one.messages, 0);
  if (messages === 0) return [];
  const why = ofQueue.map((one) => `${one.messages} ${formatCause(one)}`).join('; ');
  const count = `${looked.isAll ? '' : 'at least '}${formatQuantity(messages, 'message')}`;
  const text = `${count} of ${name} ${messages === 1 ? 'is a dead letter' : 'are dead letters'} in ${deadLetterQueue}: ${why}. ${retryText(name, ofQueue, messages === 1 ? 'it' : 'them')}`;
  return [{ code: 'died', text, messages, queue: deadLetterQueue, causes: ofQueue }];
}
