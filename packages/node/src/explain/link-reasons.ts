import type { DispatchDetails, Replica } from '@lockstep/core';
import { describeObstacle } from '@lockstep/federation';
import type { LinkRefusal } from '@lockstep/federation';
import { bareName, defaultHost, hostOf, hostOption } from '@lockstep/kernel';

import { describeRefusal, describeReplaced } from '../links/link-views.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { AskableLinks, DepartedMessage, ExplainInput } from './explain-input.ts';
import type { Reason } from './types.ts';
import { formatByteCount, formatDuration, formatList, formatQuantity } from './wording.ts';

const refusalsMax = 20;
const beyondLink = '; consumers beyond it are unknown and get no messages';

/** Messages are ready, and consumers of other brokers may want them. */
export function linkReasons(
  queue: string,
  { ready, consumers }: DispatchDetails,
  { links, nowMs }: ExplainInput,
  isPaused: boolean = false,
): readonly Reason[] {
  if (ready === 0) return [];
  const isExclusiveElsewhere =
    consumers.some(({ state }) => state === 'standby') && !consumers.some(({ exclusive }) => exclusive);
  const standby = isExclusiveElsewhere
    ? '. The exclusive consumer (activemq.exclusive) is at another broker, and those here are on standby'
    : '';
  const remoteDemand = links.remoteDemand(queue).map((remote): Reason => {
    const { link, broker, room, isStatic, refusedForMs, messageBytesMax, selectors } = remote;
    const obstacle = links.obstacles
      ?.filter((one) => one.link === link && one.destination === queue)
      .map(describeObstacle)
      .find(({ isOutgoing }) => isOutgoing);
    if (obstacle !== undefined) {
      const text = `${obstacle.reason}; ${obstacle.remedy}`;
      return { code: 'link-refused', text, link, broker, retryMs: refusedForMs };
    }
    if (refusedForMs !== null) {
      const text = `broker ${broker} refuses messages of ${queue} (through link ${link}), probably because the queue or the storage there is full: check it on that broker with \`lockstep explain ${queue}\`. The link tries again in ${formatDuration(refusedForMs)}`;
      return { code: 'link-refused', text, link, broker, retryMs: refusedForMs };
    }
    const limits: string[] = [];
    if (selectors) limits.push(`only those that match ${selectors.map((one) => `\`${one}\``).join(' or ')}`);
    if (messageBytesMax !== undefined)
      limits.push(
        `none above ${formatByteCount(messageBytesMax)}: for larger ones, raise \`messageBytes\` at the broker that opens the link`,
      );
    const refused = links.oversized?.find(({ destination }) => destination === queue);
    if (refused !== undefined)
      limits.push(`none that is too large for broker ${refused.broker}: raise \`limits.bodyBytes\` there`);
    const unlimited = isPaused ? ' when the queue is resumed' : ', which are about to be sent there';
    const next = limits.length > 0 ? `, but ${limits.join(', and ')}` : unlimited;
    const full =
      remote.isPaused === true
        ? 'can take none while the queue is paused there, or its last worker is leaving'
        : 'can take no more now';
    const capacity = room > 0 ? `can take ${formatQuantity(room, 'message')}${next}` : full;
    const text = isStatic
      ? `link ${link} forwards messages of ${queue} without demand (\`static\`) and ${capacity}`
      : `consumers of broker ${broker} want messages of ${queue} (through link ${link}) and ${capacity}`;
    return { code: 'far-consumers', text: text + standby, link, broker, room };
  });
  const downLinks = links.details.filter(
    ({ name, state }) => state !== 'open' && (links.hostOf?.(name) ?? defaultHost) === hostOf(queue),
  );
  const lostDemand = remoteDemand.length > 0 ? [] : links.lostDemand(queue);
  return [
    ...remoteDemand,
    ...lostDemand.map(({ link, broker, over }): Reason => {
      const links = over.length === 0 ? `link ${link}` : `link ${link} and the links of ${formatList(over)}`;
      const text = `consumers of broker ${broker} wanted messages of ${queue} (through link ${link}) but are gone or can't be reached: check with \`lockstep links\` whether ${links} ${over.length === 0 ? 'is' : 'are'} up, or start a consumer`;
      return { code: 'far-consumers-lost', text, link, broker };
    }),
    ...downLinks.map(({ name: link, state, downSinceMs, lastError }): Reason => {
      const forMs = downSinceMs === null ? null : Math.max(0, nowMs - downSinceMs);
      const since = forMs === null ? '' : ` for ${formatDuration(forMs)}`;
      const why = lastError === null || state === 'paused' ? '' : `: ${lastError.reason}`;
      const what = state === 'paused' ? 'paused' : 'down';
      const text = `link ${link} has been ${what}${since}${why}${beyondLink}`;
      return { code: 'link-down', text, link, forMs };
    }),
  ];
}

/** Names the linked brokers that refuse messages, of those refusals that `isShown` selects. */
export function refusalReasons({ links, nowMs }: ExplainInput, isShown: (one: LinkRefusal) => boolean): Reason[] {
  const shown = (links.refusals ?? []).filter(isShown).slice(0, refusalsMax);
  return shown.map((refusal) => {
    const { reason, remedy } = describeRefusal(refusal);
    const { link, broker, retryMs } = refusal;
    return { code: 'link-refused', text: `${reason}; ${remedy}`, link, broker, retryMs: Math.max(0, retryMs - nowMs) };
  });
}

/** Why the messages of a forward queue wait. */
export function forwardReasons(queue: string, dispatch: DispatchDetails, input: ExplainInput): readonly Reason[] {
  const broker = bareName(queue);
  const [route] = input.links.remoteDemand(queue);
  const replaced = input.links.awayBacklogs?.find(
    (one) => one.broker === broker && (one.localHost ?? defaultHost) === hostOf(queue) && one.isReplaced === true,
  );
  if (route !== undefined && replaced !== undefined) {
    const { reason, remedy } = describeReplaced(replaced);
    return [{ code: 'far-consumers-lost', text: `${reason}: ${remedy}`, link: route.link, broker }];
  }
  if (route !== undefined) {
    const { link, room } = route;
    const text = `the messages are for subscribers of broker ${broker}, and leave as link ${link} has room`;
    const isOfQueue = (one: LinkRefusal): boolean =>
      one.addressee === broker && hostOf(one.destination) === hostOf(queue);
    return [...refusalReasons(input, isOfQueue), { code: 'far-consumers', text, link, broker, room }];
  }
  const text = `the messages are for subscribers of broker ${broker}, which can't be reached: start it, or repair the links to it. If it never returns, delete its messages and subscriptions with \`lockstep links discard ${broker}${hostOption(hostOf(queue))}\``;
  const link = input.links.details.find(({ peer }) => peer === broker)?.name ?? null;
  return [{ code: 'far-consumers-lost', text, link, broker }, ...linkReasons(queue, dispatch, input)];
}

/** Returns the reason `link-down` without the link's last error. The master has sent it as a finished text. */
export function withoutLinkError(reason: Reason): Reason {
  const start = reason.text.indexOf(': ', `link ${String(reason['link'])}`.length);
  return start === -1 ? reason : { ...reason, text: reason.text.slice(0, start) + beyondLink };
}

export const notLeft: DepartedMessage = { transfers: [], mayHaveForgotten: false };

/**
 * Finds, on the master, the links by which the message has left and its ids at the brokers that received it. A
 * restarted node does not know departures from before its last snapshot, but others may.
 */
export async function findDeparture(
  position: number,
  replica: Pick<Replica, 'transfersOf'>,
  links: Pick<AskableLinks, 'locate'>,
  requests: NodeRequests,
): Promise<DepartedMessage> {
  let departures = replica.transfersOf(position);
  if (departures.links.length === 0 && departures.mayHaveForgotten) {
    const { items: others } = await requests.departures.askOthers(position);
    departures =
      others.find((one) => one.links.length > 0) ?? others.find((one) => !one.mayHaveForgotten) ?? departures;
  }
  const transfers = departures.links.map(async ({ series, broker: remoteBroker, number }) => {
    const id = await links.locate(series.link, series, number);
    return { link: series.link, broker: remoteBroker, id: id === null ? null : String(id) };
  });
  return { transfers: await Promise.all(transfers), mayHaveForgotten: departures.mayHaveForgotten };
}

/** Like `findDeparture`, but with this node's knowledge only. */
export function findLocalDeparture(position: number, replica: Pick<Replica, 'transfersOf'>): DepartedMessage {
  const { links, mayHaveForgotten } = replica.transfersOf(position);
  const transfers = links.map(({ series, broker: remoteBroker }) => ({
    link: series.link,
    broker: remoteBroker,
    id: null,
  }));
  return { transfers, mayHaveForgotten };
}
