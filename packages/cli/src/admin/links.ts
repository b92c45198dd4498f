import type { HandOverDone, LinkView, QueueAdminDone, RemoteBacklogView } from '@lockstep/api';
import { defaultHost, hasPrefix } from '@lockstep/kernel';
import {
  brokerArguments,
  describeBroker,
  describeReplaced,
  formatByteCount,
  formatDuration,
  formatQuantity,
  formatTimestamp,
} from '@lockstep/node';
import { CommandError, jsonText, printError, printText, textTable } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminUrl, AdminFlags } from '../admin-client.ts';
import { showOrWatch } from './status.ts';
import type { StatusFlags } from './status.ts';

const remoteOrigins = { there: 'configured remotely', nowhere: 'NOT CONFIGURED' } as const;
const directions = { true: 'both', false: 'out', null: '' } as const;

/**
 * Formats links as a table. A link that is down shows why, and for how long. `backlogs`: what is kept for brokers that
 * are away.
 */
export function showLinks(
  links: readonly LinkView[],
  nowMs: number,
  backlogs: readonly RemoteBacklogView[] = [],
): string {
  const away = backlogs.flatMap((backlog) => [...topicLines(backlog, nowMs), ...queueLines(backlog)]);
  if (links.length === 0)
    return ['this broker has no links to other brokers (`lockstep help networks` describes them)', ...away].join('\n');
  const rows = links.map((link) => {
    const { name, state, peer, bound, handedOver, taken, downSinceMs, lastError, configured, duplex } = link;
    const duration = downSinceMs === null ? '' : `for ${formatDuration(Math.max(0, nowMs - downSinceMs))}`;
    const why = state === 'open' || lastError === null ? '' : `: ${lastError.reason}`;
    const direction = link.drained !== undefined && duplex !== true ? 'in (drain)' : directions[`${duplex}`];
    const origin = configured === 'here' ? direction : remoteOrigins[configured];
    const counts = [String(bound), String(handedOver), String(taken)];
    return [name, state === 'open' ? 'up' : state.toUpperCase(), peer ?? '–', origin, ...counts, `${duration}${why}`];
  });
  const table = textTable(['link', 'state', 'broker', 'direction', 'in flight', 'sent', 'received', ''], rows);
  const obstacles = links.flatMap((link) => link.obstacles ?? []).map(({ reason, remedy }) => `${reason}: ${remedy}`);
  return [table, ...links.flatMap((link) => drainLines(link, nowMs)), ...obstacles, ...away].join('\n');
}

function queueLines(backlog: RemoteBacklogView): readonly string[] {
  const { queueMessages = 0, unclaimedMessages = 0 } = backlog;
  const messages = queueMessages + unclaimedMessages;
  if (messages === 0) return [];
  const waiting = `${unclaimedMessages > 0 ? 'up to ' : ''}${formatQuantity(messages, 'message')} of queues ${messages === 1 ? 'waits' : 'wait'} for its consumers`;
  return [`${describeBroker(backlog)} can't be reached: ${waiting}`];
}

function topicLines(backlog: RemoteBacklogView, nowMs: number): readonly string[] {
  return backlog.messages + backlog.durableSubscriptions === 0 ? [] : [backlogLine(backlog, nowMs)];
}

function backlogLine(backlog: RemoteBacklogView, nowMs: number): string {
  const { durableSubscriptions, messages, bytes, sinceMs } = backlog;
  if (backlog.isReplaced === true) {
    const replaced = describeReplaced(backlog);
    return `${replaced.reason}: ${replaced.remedy}`;
  }
  const remedy = `if it never returns, delete them with \`lockstep links discard ${brokerArguments(backlog)}\``;
  const subscriptions = formatQuantity(durableSubscriptions, 'durable subscription');
  if (messages === 0) return `${describeBroker(backlog)} can't be reached, and has ${subscriptions} here; ${remedy}`;
  const since =
    sinceMs === null ? '' : ` since ${formatTimestamp(sinceMs)} (${formatDuration(Math.max(0, nowMs - sinceMs))})`;
  const waiting = `${formatQuantity(messages, 'message')} (${formatByteCount(bytes)}) ${messages === 1 ? 'has' : 'have'} waited for its subscribers${since}`;
  return `${describeBroker(backlog)} can't be reached: ${waiting}; ${remedy}`;
}

/** Progress of queues that are drained from the other broker. */
function drainLines({ name, drained = [] }: LinkView, nowMs: number): readonly string[] {
  return drained.map(({ queue, messages, lastMs }) => {
    const last = lastMs === null ? '' : `, the last one ${formatDuration(Math.max(0, nowMs - lastMs))} ago`;
    return `link ${name} drains ${queue}: ${formatQuantity(messages, 'message')} so far${last}`;
  });
}

export async function links(flags: StatusFlags): Promise<void> {
  const url = adminUrlOf(flags);
  await showOrWatch(flags, async () => {
    const answer = (await askAdmin(url, 'GET', '/api/v1/links')) as readonly LinkView[];
    return flags.json === true ? jsonText(answer) : showLinks(answer, Date.now(), await readBacklogs(url));
  });
}

async function readBacklogs(url: AdminUrl): Promise<readonly RemoteBacklogView[]> {
  try {
    return (await askAdmin(url, 'GET', '/api/v1/backlogs')) as readonly RemoteBacklogView[];
  } catch (error) {
    // The node has just answered the request for its links, so an error here means that it has lost its master.
    if (error instanceof CommandError) return [];
    throw error;
  }
}

/** @throws CommandError */
export async function discardBacklog(
  broker: string,
  flags: AdminFlags & { readonly oversized?: boolean },
): Promise<void> {
  const path = `/api/v1/backlogs/${encodeURIComponent(broker)}${flags.oversized === true ? '/oversized' : ''}`;
  const outcome = (await askAdmin(adminUrlOf(flags), 'DELETE', path)) as QueueAdminDone;
  const ended = flags.oversized === true ? '' : ', and its subscriptions here have ended';
  const deleted = `${formatQuantity(outcome.messages, 'message')} for ${describeBroker({ broker, localHost: flags.host ?? defaultHost })} ${outcome.messages === 1 ? 'is' : 'are'} deleted${ended}`;
  printText(flags.json === true ? jsonText(outcome) : deleted);
}

/** @throws CommandError */
export async function handOverBacklog(broker: string, flags: AdminFlags): Promise<void> {
  const path = `/api/v1/backlogs/${encodeURIComponent(broker)}/hand-over`;
  const outcome = (await askAdmin(adminUrlOf(flags), 'POST', path)) as HandOverDone;
  const text = `broker ${broker} durably wants ${formatQuantity(outcome.topics, 'topic')}, and now gets the messages that were kept of ${outcome.topics === 1 ? 'it' : 'them'}, behind newer ones. If a topic retains messages there, an old message thus becomes its latest: publish the current value again when the kept messages have arrived. The limits of its queues apply, and \`lockstep alarms\` there counts what they take. Other messages stay: \`lockstep links\` shows what is left. If the master changes meanwhile, repeat this command`;
  printText(flags.json === true ? jsonText(outcome) : text);
  if (outcome.warning !== undefined) printError(`warning: ${outcome.warning}`);
}

const confirmations = {
  pause: (link: string) => `link ${link} is paused until \`lockstep resume ${link}\`: it transfers no messages`,
  resume: (link: string) => `link ${link} is resumed`,
  release: (link: string) => {
    const again = '. In a network with filters, the link stays in `lockstep links` until its second release';
    return `messages that waited for the remote broker of link ${link} are back in their queues; if that broker received them, they are delivered twice${link.includes('/') ? again : ''}`;
  },
} as const;

/** @throws CommandError */
export async function controlLink(type: keyof typeof confirmations, link: string, flags: AdminFlags): Promise<void> {
  const path = `/api/v1/links/${encodeURIComponent(link)}/${type}`;
  const outcome = await askAdmin(adminUrlOf(flags), 'POST', path);
  printText(flags.json === true ? jsonText(outcome) : confirmations[type](link));
}

/** Returns whether the argument of `pause` or `resume` names a link. Otherwise it names a queue. */
export async function isLink(name: string, flags: AdminFlags): Promise<boolean> {
  if (hasPrefix(name) || flags.host !== undefined) return false;
  try {
    const known = (await askAdmin(adminUrlOf(flags), 'GET', '/api/v1/links')) as readonly LinkView[];
    return known.some((link) => link.name === name);
  } catch (error) {
    // If the links cannot be listed, the name is taken for a queue. The caller's request for that queue then reports
    // the error, or waits for a master.
    if (error instanceof CommandError) return false;
    throw error;
  }
}
