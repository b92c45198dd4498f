import type { ContentsView, NodeStatus, Page, PolicyInForce, QueueAdminDone } from '@lockstep/api';
import { destroyingReasons, explainSelectorError, leaveReasons, parseSelector, Selector } from '@lockstep/core';
import type { QueueAccount, QueueStatus } from '@lockstep/core';
import { formatByteCount, formatDuration, leaveTexts, parseDestination } from '@lockstep/node';
import type { QueueAdminView } from '@lockstep/node';
import {
  CommandError,
  exitCodes,
  jsonText,
  parseWholeNumber,
  printError,
  printText,
  textTable,
} from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags, AdminUrl } from '../admin-client.ts';
import { formatCount } from '../offline/texts.ts';
import { showOrWatch } from './status.ts';
import type { StatusFlags } from './status.ts';

export interface RetryFlags extends AdminFlags {
  readonly ignoreLimits?: boolean;
}

export interface MoveFlags extends RetryFlags {
  readonly selector?: string;
  readonly count?: string;
}

export interface PurgeFlags extends AdminFlags {
  readonly dryRun?: boolean;
}

export interface DeleteFlags extends AdminFlags {
  readonly force?: boolean;
}

/** Timeout of an operation. It can affect millions of messages. */
const operationMs = 280_000;

function describeStream(stream: QueueStatus['stream']): readonly string[] {
  if (stream === undefined) return [];
  return [stream.readers ? `stream, lag ${stream.lag}` : 'stream'];
}

function formatRemarks({ paused, delayed, recentFailures, stream, topic, owner }: QueueStatus): string {
  return [
    ...(paused ? ['PAUSED'] : []),
    ...(recentFailures?.isFailing === true ? ['FAILING'] : []),
    ...(recentFailures === undefined ? [] : [`${recentFailures.failed} of ${recentFailures.deliveries} failed`]),
    ...(delayed === undefined ? [] : [`${delayed} delayed`]),
    ...describeStream(stream),
    ...(topic === null ? [] : [`gets ${topic}`]),
    ...(owner === undefined ? [] : [`owner ${owner}`]),
  ].join(', ');
}

/** Formats queues as a table, the deepest first. */
function showQueues(queues: readonly QueueStatus[], { node, master }: NodeStatus): string {
  // Without a master, the list can be incomplete: a node that has restarted applies the rest of its log only when a
  // master confirms those entries.
  const doubt = `Node ${node} knows no master. Until it does, queues and messages that are stored can be missing here.`;
  if (queues.length === 0) return master === null ? doubt : 'there are no queues with messages or consumers';
  const rows = queues
    .toSorted((a, b) => b.depth - a.depth || (a.name < b.name ? -1 : 1))
    .map((queue) => [
      queue.name,
      String(queue.depth),
      formatByteCount(queue.bytes),
      queue.oldestAgeMs === undefined ? '-' : formatDuration(queue.oldestAgeMs),
      String(queue.unsettled),
      String(queue.stream?.readers ?? queue.consumers),
      formatRemarks(queue),
    ]);
  const table = textTable(['queue', 'messages', 'size', 'oldest', 'unsettled', 'consumers', ''], rows);
  return master === null ? `${table}\n\n${doubt}` : table;
}

/** Reads the queues page by page, because a single answer with very many queues could exceed the timeout. */
async function allQueues(url: AdminUrl): Promise<readonly QueueStatus[]> {
  const found: QueueStatus[] = [];
  for (let after: string | null = ''; after !== null;) {
    const from: string = after === '' ? '' : `&after=${after}`;
    const page = (await askAdmin(url, 'GET', `/api/v1/queues?limit=1000${from}`)) as Page<QueueStatus>;
    found.push(...page.items);
    after = page.next;
  }
  return found;
}

function showAccount({ entered, left }: QueueAccount, present: number): string {
  const rows = leaveReasons
    .filter((reason) => left[reason] > 0)
    .map((reason) => [leaveTexts[reason], String(left[reason]), destroyingReasons.includes(reason) ? 'DESTROYED' : '']);
  return textTable(
    ['messages', 'count', ''],
    [['entered', String(entered), ''], ...rows, ['present', String(present), '']],
  );
}

/** Returns null if the broker does not know the queue. */
async function readQueue(url: AdminUrl, name: string): Promise<QueueAdminView | null> {
  return (await askAdmin(url, 'GET', pathOf(name)).catch((error: unknown) => {
    if (error instanceof CommandError && error.message.includes(`there is no queue ${name}`)) return null;
    throw error;
  })) as QueueAdminView | null;
}

/** Formats a queue with its counts and its policy. A queue that does not exist yet has a policy, too. */
async function showQueue(url: AdminUrl, name: string, isJson: boolean): Promise<string> {
  const query = encodeURIComponent(name);
  const policy = (await askAdmin(url, 'GET', `/api/v1/policy?destination=${query}`)) as PolicyInForce;
  const { items } = (await askAdmin(url, 'GET', `/api/v1/queues?limit=1000&search=${query}`)) as Page<QueueStatus>;
  const queue = items.find((one) => one.name === name);
  // The list leaves out a queue that is empty and unused, but its counts remain.
  const { account = null, depth = 0 } = queue ?? (await readQueue(url, name)) ?? {};
  if (isJson) return jsonText({ name, ...queue, account, policy });
  const status = (await askAdmin(url, 'GET', '/api/v1/status')) as NodeStatus;
  const rows = policy.keys.map(({ key, text, entry }) => [
    key,
    text,
    entry === null ? 'default' : `entry ${entry.number}: ${entry.match}`,
  ]);
  const head = queue === undefined ? `${name} has no messages and no consumers` : showQueues([queue], status);
  const counts = account === null ? [] : [showAccount(account, depth)];
  return [head, ...counts, textTable(['policy', 'value', 'from'], rows)].join('\n\n');
}

export async function queues(only: string | undefined, flags: StatusFlags): Promise<void> {
  const url = adminUrlOf(flags);
  await showOrWatch(flags, async () => {
    if (only !== undefined) return showQueue(url, parseQueue(only), flags.json === true);
    const answer = await allQueues(url);
    if (flags.json === true) return jsonText(answer);
    return showQueues(answer, (await askAdmin(url, 'GET', '/api/v1/status')) as NodeStatus);
  });
}

/** Returns the canonical name of the queue. @throws CommandError */
function parseQueue(text: string): string {
  const found = parseDestination(text);
  if (found?.kind === 'queue') return found.name;
  throw new CommandError(exitCodes.usage, `'${text}': must be a queue, such as orders or /queue/orders`);
}

function pathOf(queue: string, rest = ''): string {
  return `/api/v1/queues/${encodeURIComponent(queue)}${rest}`;
}

async function runOperation(
  flags: AdminFlags,
  { method, path, body }: { readonly method: 'POST' | 'DELETE'; readonly path: string; readonly body?: object },
  resultText: (messages: number, remains: boolean) => string,
): Promise<void> {
  const outcome = (await askAdmin(adminUrlOf(flags), method, path, body, operationMs)) as QueueAdminDone;
  printText(
    flags.json === true ? jsonText(outcome) : resultText(outcome.messages, outcome.done && outcome.remains === true),
  );
  if (outcome.stayed !== undefined) throw new CommandError(exitCodes.incomplete, outcome.warning!);
  if (outcome.warning !== undefined) printError(`warning: ${outcome.warning}`);
}

function limitsQuery({ ignoreLimits }: RetryFlags): string {
  return ignoreLimits === true ? '?ignoreLimits=true' : '';
}

async function previewPurge(queue: string, flags: AdminFlags): Promise<void> {
  const contents = (await askAdmin(
    adminUrlOf(flags),
    'GET',
    pathOf(queue, '/contents'),
    undefined,
    operationMs,
  )) as ContentsView;
  if (flags.json === true) return printText(jsonText(contents));
  const { ready, freedBytes, held } = contents;
  const kept = held === 0 ? '' : `, and leave ${formatCount(held, 'unacknowledged message')}`;
  printText(
    `a purge would delete ${formatCount(ready, 'message')} of ${queue}${kept}; that frees ${formatByteCount(freedBytes)}`,
  );
}

export async function purgeQueue(given: string, flags: PurgeFlags): Promise<void> {
  const queue = parseQueue(given);
  if (flags.dryRun === true) return previewPurge(queue, flags);
  await runOperation(
    flags,
    { method: 'DELETE', path: pathOf(queue, '/messages') },
    (messages) => `${formatCount(messages, 'message')} purged from ${queue}`,
  );
}

export async function moveMessages(given: string, target: string, flags: MoveFlags): Promise<void> {
  const [queue, to] = [parseQueue(given), parseQueue(target)];
  const { selector = null } = flags;
  const count = flags.count === undefined ? null : parseWholeNumber('--count', flags.count, 1);
  const error = selector === null || selector.trim() === '' ? null : parseSelector(selector);
  if (error !== null && !(error instanceof Selector)) {
    throw new CommandError(exitCodes.usage, `--selector: ${explainSelectorError(selector!, error)}`);
  }
  const body = { to, selector, count };
  await runOperation(
    flags,
    { method: 'POST', path: pathOf(queue, '/move') + limitsQuery(flags), body },
    (messages) => `${formatCount(messages, 'message')} moved from ${queue} to ${to}`,
  );
}

export async function retryDeadLetters(given: string | undefined, flags: RetryFlags): Promise<void> {
  const queue = given === undefined ? null : parseQueue(given);
  const path = queue === null ? '/api/v1/retry' : pathOf(queue, '/retry');
  const which = queue === null ? '' : ` of ${queue}`;
  await runOperation(
    flags,
    { method: 'POST', path: path + limitsQuery(flags) },
    (messages) =>
      `${formatCount(messages, 'dead letter')}${which} returned to ${messages === 1 ? 'its original queue' : 'their original queues'}`,
  );
}

export async function pauseQueue(given: string, on: boolean, flags: AdminFlags): Promise<void> {
  const queue = parseQueue(given);
  const resultText = on
    ? `${queue} is paused: its messages are not delivered until \`lockstep resume ${queue}\``
    : `${queue} is resumed`;
  await runOperation(flags, { method: 'POST', path: pathOf(queue, on ? '/pause' : '/resume') }, () => resultText);
}

export async function deleteQueue(given: string, flags: DeleteFlags): Promise<void> {
  const queue = parseQueue(given);
  const path = pathOf(queue, flags.force === true ? '?force=true' : '');
  await runOperation(flags, { method: 'DELETE', path }, (messages, remains) =>
    remains
      ? `${formatCount(messages, 'message')} of ${queue} deleted`
      : `${queue} deleted, with ${formatCount(messages, 'message')}`,
  );
}
