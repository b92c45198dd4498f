import type { LinkView } from '@lockstep/api';
import type { LinkOverflow, OversizedMessages } from '@lockstep/core';
import { describeObstacle, faultTexts } from '@lockstep/federation';
import type { EndedSubscriptions, LinkObstacle, LinkRefusal, RemoteBacklog } from '@lockstep/federation';
import { defaultHost, hostMarkOf, hostOf, hostOption, isForwardQueue, isTopic } from '@lockstep/kernel';

import { formatByteCount, formatQuantity } from '../explain/wording.ts';
import { brokerArguments, describeBroker, describeRefusal, describeReplaced } from '../links/link-views.ts';
import type { AlarmCondition } from './types.ts';

/** A link may be down this long without an alarm, which covers a fail-over of the other broker. */
const downMs = 10_000;
/**
 * The other broker may refuse messages this long without an alarm: a queue that is full for a moment is not a problem.
 */
const refusedMs = 10_000;
/** The other broker may be away this long without an alarm, which covers its restart. */
const awayMs = 60_000;

/** Alarms for links that should be up. */
export function linkAlarms(links: readonly LinkView[]): readonly AlarmCondition[] {
  return links.flatMap((link): readonly AlarmCondition[] => {
    const { name, state, bound, lastError } = link;
    if (state === 'open' || state === 'paused') return [];
    const waiting =
      bound === 0 ? '' : `, and ${formatQuantity(bound, 'message')} for it ${bound === 1 ? 'waits' : 'wait'}`;
    const why = lastError === null ? '' : ` (${lastError.reason})`;
    const isTooOld = lastError?.reason === faultTexts['too-old'];
    return [
      {
        code: 'link-down',
        severity: 'warning',
        about: name,
        afterMs: isTooOld ? 0 : downMs,
        reason: `link ${name} is down${waiting}${why}`,
        remedy: isTooOld
          ? `upgrade broker ${link.peer}: the link then connects by itself, and its messages wait here until then`
          : remedyFor(link),
      },
    ];
  });
}

function remedyFor({ name, peer, configured }: LinkView): string {
  const release = `\`lockstep links release ${name}\``;
  if (configured === 'here')
    return 'start the other broker, or correct the address or login of the link; it reconnects automatically';
  if (configured === 'there')
    return `start broker ${peer}, or repair the network: it reconnects automatically. If the link was removed there, remove it here with ${release}`;
  return `the link is not in the configuration: add it again, or return its messages to their queues with ${release}`;
}

/** Alarms for messages that take up space until another broker returns. */
export function backlogAlarms(backlogs: readonly RemoteBacklog[]): readonly AlarmCondition[] {
  return backlogs
    .filter(({ messages }) => messages > 0)
    .map((backlog) => (backlog.isReplaced === true ? replacedAlarm(backlog) : awayAlarm(backlog)));
}

function replacedAlarm(backlog: RemoteBacklog): AlarmCondition {
  return { code: 'broker-away', severity: 'warning', about: subjectOf(backlog), ...describeReplaced(backlog) };
}

/** Brokers of one id in different virtual hosts have an alarm each. */
function subjectOf({ broker, localHost = defaultHost }: RemoteBacklog): string {
  return broker + hostMarkOf(localHost);
}

function awayAlarm(backlog: RemoteBacklog): AlarmCondition {
  const { messages, bytes } = backlog;
  return {
    code: 'broker-away',
    severity: 'warning',
    about: subjectOf(backlog),
    afterMs: awayMs,
    reason: `${formatQuantity(messages, 'message')} (${formatByteCount(bytes)}) for subscribers of ${describeBroker(backlog)} ${messages === 1 ? 'waits' : 'wait'}, and that broker can't be reached`,
    remedy: `start the broker, or repair the links to it; if it never returns, delete its messages and subscriptions with \`lockstep links discard ${brokerArguments(backlog)}\``,
  };
}

/** Alarms for brokers that have started without their data, which has ended their durable subscriptions. */
export function endedSubscriptionAlarms(ended: readonly EndedSubscriptions[]): readonly AlarmCondition[] {
  return ended.map(({ broker, topics }) => ({
    code: 'subscriptions-ended',
    severity: 'warning',
    about: broker,
    reason: `broker ${broker} has connected without its former data, so its former durable subscriptions to ${formatQuantity(topics, 'topic')} have ended here: no messages are kept for them`,
    remedy: `if that was not intended, start that broker with its former data directory, or restore its backup. Its subscribers miss what is sent until then. This alarm ends after ten minutes`,
  }));
}

/** Alarms for full queues that have missed topic messages from links. The producers of those messages get no error. */
export function overflowAlarms(overflows: readonly LinkOverflow[]): readonly AlarmCondition[] {
  return overflows.map(({ queue, broker, messages }) => ({
    code: 'link-overflow',
    severity: 'warning',
    about: queue,
    reason: `${queue} was full, and has missed ${formatQuantity(messages, 'message')} that links have brought, the last one from broker ${broker}`,
    remedy: `${isForwardQueue(queue) ? 'find out why its broker takes nothing' : 'raise its limit to the largest backlog of a linked broker'}, or set \`whenFull: reject-publish\`: such messages then wait at their broker, and producers here get an ERROR while the queue is full. This alarm ends ten minutes after the last loss`,
  }));
}

/** Alarms for messages that stay here because the other broker does not accept them. */
export function refusalAlarms(refusals: readonly LinkRefusal[]): readonly AlarmCondition[] {
  return refusals.map((refusal) => ({
    code: 'link-refused',
    severity: 'warning',
    about: refusal.topics?.[0] ?? refusal.destination,
    afterMs: refusedMs,
    ...describeRefusal(refusal),
  }));
}

/** Alarms for messages that are too large for a link, and stay here while later messages pass. */
export function oversizeAlarms(oversized: readonly OversizedMessages[]): readonly AlarmCondition[] {
  return oversized.map(({ destination, broker, messages, bytesMax }) => ({
    code: 'link-refused',
    severity: 'warning',
    about: destination,
    afterMs: refusedMs,
    reason: `${formatQuantity(messages, 'message')} of ${destination} (up to ${formatByteCount(bytesMax)}) ${messages === 1 ? 'is' : 'are'} too large to reach broker ${broker}: such messages stay here, and later ones overtake them`,
    remedy: !isTopic(destination)
      ? `raise \`limits.bodyBytes\` on that broker, and the link tries again within a minute. Or consume or delete the messages here`
      : `raise \`limits.bodyBytes\` on the next broker, or \`messageBytes\` of the link, which tries again by itself. Or delete the messages with \`lockstep links discard ${broker}${hostOption(hostOf(destination))} --oversized\``,
  }));
}

/** Alarms for messages that a link to another product leaves where they are. A destination has one alarm for each direction, with all causes. */
export function obstacleAlarms(obstacles: readonly LinkObstacle[]): readonly AlarmCondition[] {
  const alarms = new Map<string, AlarmCondition>();
  for (const obstacle of obstacles) {
    const { destination, kind } = obstacle;
    const { isOutgoing, reason, remedy } = describeObstacle(obstacle);
    const code = isOutgoing ? 'link-refused' : 'link-cannot-fetch';
    const other = alarms.get(`${code} ${destination}`);
    const mayPass = kind === 'full' || kind === 'refused' || kind === 'not-subscribed';
    alarms.set(`${code} ${destination}`, {
      code,
      severity: 'warning',
      about: destination,
      afterMs: Math.min(mayPass ? refusedMs : 0, other?.afterMs ?? Infinity),
      reason: other === undefined ? reason : `${other.reason}; ${reason}`,
      remedy: other === undefined ? remedy : `${other.remedy}; ${remedy}`,
    });
  }
  return [...alarms.values()];
}
