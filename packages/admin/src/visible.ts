import type { LinkView, Page } from '@lockstep/api';
import { queuePages } from '@lockstep/node';
import type { Access, QueueStatus } from '@lockstep/core';
import { destinationName, hasPrefix, withoutTemporarySecrets } from '@lockstep/kernel';
import { PageMaker, sortQueueBy, withoutClientDetails, withoutLargestQueues } from '@lockstep/node';
import type { Alarm, Explanation, ListQuery, Reason, RowDescription } from '@lockstep/node';

import type { AdminNode, TypedServer } from './typed-server.ts';
import { watches, withoutClients } from './visible-clients.ts';

/** A longer list of `ListQuery.prefixes` would cost the master more than it saves. */
const prefixesMax = 200;

const allTemporaryQueues = destinationName('remote-temp-queue', '>');

const queueRows: RowDescription<QueueStatus> = {
  keyOf: ({ name }) => name,
  textsOf: ({ name, topic }) => [name, topic],
  sortedBy: sortQueueBy,
};

/** Returns whether the user may see everything. */
export function seesAll(access: Access): boolean {
  return access.denies('see', null) === null;
}

export function sees(access: Access, destination: string): boolean {
  return access.denies('see', destination) === null;
}

/** The whole name of a temporary destination lets a user send to it, so only its administrators learn it. */
export function withVisibleSecrets(access: Access, text: string): string {
  const hidden = withoutTemporarySecrets(text);
  return hidden.length === text.length || knowsSecrets(access) ? text : hidden;
}

function knowsSecrets(access: Access): boolean {
  return [null, allTemporaryQueues].some((destination) => access.denies('manage', destination) === null);
}

/** Applies `withVisibleSecrets` to all answers. Messages stay whole, because their readers may reply to them. */
export function hideTemporarySecrets(server: TypedServer): void {
  server.addHook('onSend', async ({ access, routeOptions: { url } }, _reply, payload) => {
    if (access === null || url === '/api/v1/queues/:name/messages') return payload;
    if (typeof payload === 'string') return withVisibleSecrets(access, payload);
    if (!(payload instanceof ReadableStream) || knowsSecrets(access)) return payload;
    // Each piece of `streamList` has whole rows.
    const transform = (piece: unknown, output: TransformStreamDefaultController): void =>
      output.enqueue(typeof piece === 'string' ? withVisibleSecrets(access, piece) : piece);
    return payload.pipeThrough(new TransformStream({ transform }));
  });
}

/**
 * Returns all queues that the user may see and that match `search` (`ListQuery`), page by page.
 */
export async function* visibleQueues(
  queueAdmin: Pick<AdminNode['services']['queueAdmin'], 'list'>,
  access: Access,
  search = '',
  withEmptied = false,
): AsyncGenerator<readonly QueueStatus[], void> {
  const isComplete = seesAll(access);
  const prefixes = isComplete ? null : (access.grantedPrefixes?.() ?? null);
  const narrowed = prefixes === null || prefixes.length > prefixesMax ? {} : { prefixes };
  for await (const items of queuePages(queueAdmin, { ...narrowed, search, withEmptied }))
    yield isComplete ? items : items.filter(({ name }) => sees(access, name));
}

/** Returns a page of the queues that the user may see. */
export async function visibleQueuesPage(
  queueAdmin: Pick<AdminNode['services']['queueAdmin'], 'list'>,
  access: Access,
  request: ListQuery,
): Promise<Page<QueueStatus>> {
  if (seesAll(access)) return queueAdmin.list(request);
  const page = new PageMaker(request, queueRows);
  for await (const queues of visibleQueues(queueAdmin, access, request.search, request.withEmptied))
    for (const queue of queues) page.add(queue);
  return page.page();
}

/** Removes the destinations that the user may not see, with the alarms about them, and the clients of other users. */
export function visibleAlarms(access: Access, alarms: readonly Alarm[]): readonly Alarm[] {
  if (seesAll(access)) return alarms;
  return alarms
    .filter(({ code, about }) => about === null || !hasPrefix(about) || code.startsWith('host-') || sees(access, about))
    .map(withoutLargestQueues)
    .map((alarm) => {
      const isWatched = alarm.about !== null && hasPrefix(alarm.about) && watches(access, alarm.about);
      return isWatched ? alarm : { ...alarm, reason: withoutClientDetails(alarm.reason) };
    });
}

/** Removes the obstacles of destinations that the user may not see. */
export function visibleLinks(access: Access, links: readonly LinkView[]): readonly LinkView[] {
  return links.map((link) => {
    const obstacles = link.obstacles?.filter(({ destination }) => sees(access, destination));
    return obstacles === undefined ? link : { ...link, obstacles };
  });
}

/** Returns null for a message in a destination that the user may not see. Only readers of a queue learn what its messages say. */
export function visibleExplanation(access: Access, explanation: Explanation): Explanation | null {
  if (access.denies('manage', null) === null) return explanation;
  const { subject, kind, trace, reasons } = explanation;
  const hasNoDestination = reasons.every(({ code }) => reasonsWithoutDestination.has(code));
  const queue = kind === 'message' ? trace?.destination : subject;
  if (!hasNoDestination && !(queue === undefined ? seesAll(access) : sees(access, queue))) return null;
  const reads = kind !== 'topic' && queue !== undefined && access.denies('read', queue) === null;
  const shown = queue === undefined || watches(access, queue) ? reasons : reasons.map(withoutClients);
  if (reads) return { ...explanation, reasons: shown };
  return { ...explanation, reasons: shown.map((reason) => withoutHiddenNames(access, withoutHeaders(reason))) };
}

/** Removes the values of the message's headers. */
function withoutHeaders(reason: Reason): Reason {
  const { error, group, ...rest } = reason;
  if (typeof error === 'string') return { ...rest, text: reason.text.replace(/\. The consumer reported: [^]*/, '') };
  if (typeof group !== 'string') return reason;
  return { ...rest, group: null, text: reason.text.replace(`its group ${group} (`, 'its group (') };
}

const hiddenName = 'another destination';

/** Hides the origins of dead letters, and a full queue that collects the topic. */
function withoutHiddenNames(access: Access, reason: Reason): Reason {
  const causes = reason.code === 'dead-letters' ? (reason['causes'] as readonly Reason[]) : null;
  const key = reason.code === 'queue-full' ? 'queue' : 'originalDestination';
  const names = (causes ?? [reason]).map((one) => one[key]).filter((name) => typeof name === 'string');
  const hidden = new Set(names.filter((name) => !sees(access, name)));
  if (hidden.size === 0) return reason;
  const hide = (one: Reason): Reason => (hidden.has(one[key] as string) ? { ...one, [key]: hiddenName } : one);
  // Longer names are replaced first, because a name can be the start of another name.
  let { text } = reason;
  for (const name of [...hidden].sort((one, other) => other.length - one.length))
    for (const end of ' ,:') text = text.replaceAll(` ${name}${end}`, ` ${hiddenName}${end}`);
  return { ...hide(reason), ...(causes && { causes: causes.map(hide) }), text };
}

/** Reasons that do not reveal where a message is. */
const reasonsWithoutDestination: ReadonlySet<string> = new Set([
  'unknown-message',
  'not-stored',
  'no-master',
  'master-silent',
]);
