import type { MessagesPage, MessageView, Page } from '@lockstep/api';
import { countLeft, destroyingReasons, readMessage, splitDeadLetterReason } from '@lockstep/core';
import type {
  Broker,
  BrowsedMessage,
  Edge,
  Mastership,
  QueueAccount,
  QueueContents,
  QueueStatus,
  Replica,
  StatusReader,
} from '@lockstep/core';
import { isNamedQueue, plainName, sleep } from '@lockstep/kernel';
import { readMapEntries } from '@lockstep/openwire-server';
import { messageHeaders } from '@lockstep/stomp-server';
import type { Clock, NodeId } from '@lockstep/kernel';

import { findSimilarName } from '../explain/queue-reasons.ts';
import { formatQuantity } from '../explain/wording.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import { declined } from '../requests/request-router.ts';
import type { Declined, RequestOutcome } from '../requests/request-router.ts';
import { refuseGreaterLoss } from './confirmed-loss.ts';
import { describeRest, describeTally, isMoveRequest } from './move-tally.ts';
import { withCost } from './paging.ts';
import type { ListQuery, LocalListQuery, Pager, RowSource } from './paging.ts';
import type { QueueWork } from './queue-work.ts';
import type { QueueWorkPorts } from './queue-work.ts';
import { StreamReadings } from './stream-readings.ts';
import type {
  ConfirmedLoss,
  QueueAdminCursor,
  QueueAdminRefusal,
  QueueAdminRequest,
  QueueAdminResult,
  QueueAdminStep,
  PageQuery,
  QueueAdminView,
  QueueStepRequest,
} from './types.ts';

export interface QueueServicePorts extends Pick<QueueWorkPorts, 'records'> {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly broker: {
    readonly master: Pick<Mastership, 'queueAdmin'> | null;
    readonly mayLimit: Broker['mayLimit'];
    readonly edge: Pick<Edge, 'countReaders'>;
    readonly replica: Pick<Replica, 'topicOf' | 'isStream'>;
    readonly status: Pick<
      StatusReader,
      | 'eachQueue'
      | 'queueNames'
      | 'recentQueueNames'
      | 'queueStatuses'
      | 'describeQueue'
      | 'accountNames'
      | 'accountOf'
      | 'totalAccount'
      | 'offsetAt'
    >;
  };
  readonly requests: NodeRequests;
  readonly work: QueueWork;
  readonly pager: Pager;
}

/** How often the master is asked for one step of a request, with `retryMs` between the attempts. */
const attemptsMax = 12;
const countWarning =
  'the request is complete, but the count may be too low, because the master did not confirm one step in time';
const olderMasterReason =
  'the master has declined the request. If it still runs 0.11.0, it cannot keep to the limits of queues: make an upgraded node the master, or move the messages with `--ignore-limits`';
const retryMs = 500;
/** Maximum for the bodies on one page, unless the first message alone is larger. */
const pageBytesMax = 4 * 1024 * 1024;
/** The cost of a queue's status in the units of `Steps`; that of its name is 2. */
const statusCost = 5;

export interface NamedAccount extends QueueAccount {
  readonly name: string;
  readonly isStream?: boolean;
}

type QueueRow = Pick<QueueStatus, 'name'> & Partial<QueueStatus>;

/** Shows and changes queues for operators, on whichever node they ask. The master answers. */
export class QueueService {
  readonly #ports: QueueServicePorts;
  readonly #readings: StreamReadings;

  constructor(ports: QueueServicePorts) {
    this.#ports = ports;
    this.#readings = new StreamReadings(ports);
    const { requests } = ports;
    const runStep = this.#afterAnswered(({ order, cursor }: QueueStepRequest) => ports.work.carryOut(order, cursor));
    requests.moveMessages.serve(runStep);
    requests.changeQueue.serve(async (request) => refuseIfSomeStay(request.order, await runStep(request)));
    requests.measureQueue.serve(async (query) => (await ports.work.measure(query)) ?? declined);
    requests.browseQueue.serve(this.#afterAnswered((query) => this.#page(query)));
    requests.describeQueue.serve(this.#afterAnswered(async (queue) => this.#view(queue, true) ?? 'none'));
    requests.listQueues.serve(this.#afterAnswered((query) => this.#listHere(query)));
  }

  /**
   * Resolves when the request has been completed or can't be. Continues with a new master if repeating a step is safe.
   * `isVisible` tells which other queues the result may suggest.
   */
  async carryOut(
    order: QueueAdminRequest,
    isVisible: (queue: string) => boolean = () => true,
  ): Promise<QueueAdminResult> {
    const readers = order.type === 'delete' && !order.forced ? await this.#countReaders(order.queue) : 0;
    if (readers > 0) {
      const who = `${formatQuantity(readers, 'reader')} ${readers === 1 ? 'has' : 'have'}`;
      const reason = `${who} subscribed to ${order.queue}: stop them first, or force the deletion`;
      return { done: false, why: 'busy', reason, messages: 0 };
    }
    const { unknownQueue, ...result } = await this.#runSteps(order, isVisible);
    if (!result.done && result.messages > 0) {
      const part = `the request has stopped after at least ${formatQuantity(result.messages, 'message')}`;
      return { ...result, reason: `${part}: ${result.reason}` };
    }
    const remaining = result.done ? await this.#explainRemaining(order) : null;
    if (result.done && remaining !== null) return { ...result, warning: remaining, remains: true };
    const bound = result.done && result.warning === undefined ? this.#countBound(order) : 0;
    if (result.done && bound > 0) {
      const left = `left ${formatQuantity(bound, 'message')} on the way to another broker`;
      return { ...result, warning: `${left}: \`lockstep links release\` returns those of a link that is down` };
    }
    // An unknown queue name gets a warning, because it may be misspelt. But a retry that has returned dead letters had
    // the right name: the queue had only ceased to exist when its last message left.
    if (unknownQueue === undefined || (order.type === 'retry' && (result.messages > 0 || 'stayed' in result)))
      return result;
    const { name, nearest: ofAll } = unknownQueue;
    const nearest =
      ofAll === null || isVisible(ofAll)
        ? ofAll
        : findSimilarName(name, this.#ports.broker.status.queueNames(), isVisible);
    const hint = nearest === null ? '' : `; did you mean ${nearest}?`;
    const warning = `${name} was unknown: it had no messages and no consumers${hint}`;
    if (result.done)
      return { ...result, warning: result.warning === undefined ? warning : `${result.warning}; ${warning}` };
    return result.why === 'not-found' ? { ...result, reason: result.reason + hint } : result;
  }

  /**
   * Returns what a purge or a deletion would destroy, of the messages up to the position `through`, or of all. Null: no
   * master has answered.
   */
  async contents(queue: string, through: number | null = null): Promise<QueueContents | null> {
    const { requests, clock } = this.#ports;
    for (let attempts = 1; ; attempts++) {
      const { reply } = await requests.measureQueue.ask({ queue, through });
      if (reply !== undefined || attempts === attemptsMax) return reply ?? null;
      await sleep(clock, retryMs);
    }
  }

  /** Returns why a queue still exists after its deletion; null: it does not, or this is another request. */
  async #explainRemaining(order: QueueAdminRequest): Promise<string | null> {
    if (order.type !== 'delete' || order.ofRemovedHost === true) return null;
    const { reply: view } = await this.#ports.requests.describeQueue.ask(order.queue);
    if (view === undefined || view === 'none') return null;
    if (view.topic === null && view.consumers === 0) return null;
    if (view.topic === null)
      return `${order.queue} still exists, because it has ${formatQuantity(view.consumers, 'consumer')}`;
    const cause =
      view.consumers > 0
        ? 'a consumer is connected: stop it, and repeat the deletion'
        : 'a policy with `topics` says so, or a consumer has just subscribed';
    return `${order.queue} still exists and goes on collecting ${view.topic}, because ${cause}`;
  }

  /**
   * Limits a request to the loss that its user has confirmed. `first` is the cursor that the master has begun the
   * request with. Later messages are safe already, so the queue is measured after that.
   */
  async #confine(
    order: QueueAdminRequest & { readonly queue: string },
    confirmed: ConfirmedLoss,
    first: QueueAdminCursor,
  ): Promise<QueueAdminCursor | QueueAdminRefusal> {
    const through = Math.min(first.through, confirmed.through);
    const contents = await this.contents(order.queue, through);
    if (contents === null)
      return { done: false, why: 'no-leader', reason: 'no master has answered, and nothing was deleted', messages: 0 };
    const refusal = refuseGreaterLoss(order, confirmed, contents);
    return refusal ?? (order.type === 'purge' ? { ...first, through, left: confirmed.messages } : first);
  }

  /** Counts the messages that a request to empty a queue cannot reach, because they are bound to links. */
  #countBound(order: QueueAdminRequest): number {
    const takesAll = order.type === 'move' && order.selector === null && order.count === null;
    if (order.type !== 'purge' && order.type !== 'delete' && !takesAll) return 0;
    return this.#ports.broker.status.describeQueue(order.queue).bound.reduce((sum, { messages }) => sum + messages, 0);
  }

  /** The master knows the consumers of a queue, but only their own nodes know the readers of a stream. */
  async #countReaders(queue: string): Promise<number> {
    const { node, requests, broker } = this.#ports;
    if (!broker.replica.isStream(queue)) return 0;
    const [own, others] = await Promise.all([
      requests.clientsView.ask(node, queue),
      requests.clientsView.askOthers(queue),
    ]);
    const subscriptions = [...(own.reply ? [own.reply] : []), ...others.items].flatMap((view) => view.subscriptions);
    return subscriptions.filter(({ offset }) => offset !== undefined).length;
  }

  /**
   * A master of 0.11.0 declines `moveMessages`, and would move messages without regard to limits. It gets the request
   * only if no limit is at stake.
   */
  async #askForStep(request: QueueStepRequest): Promise<RequestOutcome<QueueAdminStep>> {
    const { requests, broker } = this.#ports;
    const { order } = request;
    if (!isMoveRequest(order)) return requests.changeQueue.ask(request);
    const asked = await requests.moveMessages.ask(request);
    if (asked.failure !== 'declined') return asked;
    const isAtStake = order.ignoreLimits !== true && broker.mayLimit(order.type === 'move' ? order.to : null);
    return isAtStake ? asked : requests.changeQueue.ask(request);
  }

  async #runSteps(
    order: QueueAdminRequest,
    isVisible: (queue: string) => boolean,
  ): Promise<QueueAdminResult & Pick<QueueAdminStep, 'unknownQueue'>> {
    let found: Pick<QueueAdminStep, 'unknownQueue'> = {};
    let cursor: QueueAdminCursor | null = null;
    let messages = 0;
    let withoutOrigin = 0;
    let mayMissMessages = false;
    for (let attempts = 1; ;) {
      const asked = await this.#askForStep({ order, cursor });
      const step: QueueAdminStep | undefined = asked.reply;
      if (step?.unknownQueue !== undefined) found = { unknownQueue: step.unknownQueue };
      if (step !== undefined && (step.done || (step.why !== 'no-leader' && step.why !== 'unknown'))) {
        messages += step.messages;
        if (!step.done) return { ...step, messages };
        withoutOrigin += step.withoutOrigin ?? 0;
        if (step.next === null) {
          const rest = isMoveRequest(order) ? describeRest(order, step.tally, withoutOrigin, isVisible) : {};
          if (!mayMissMessages) return { done: true, messages, ...rest, ...found };
          const warning = rest.warning === undefined ? countWarning : `${rest.warning}; ${countWarning}`;
          return { done: true, messages, ...rest, warning };
        }
        const next: QueueAdminCursor | QueueAdminRefusal =
          cursor === null && 'confirmed' in order ? await this.#confine(order, order.confirmed, step.next) : step.next;
        if ('why' in next) return next;
        cursor = next;
        attempts = 1;
        continue;
      }
      messages += step?.messages ?? 0;
      const mayHaveWorked = step === undefined ? asked.failure === 'silent' : step.why === 'unknown';
      mayMissMessages ||= mayHaveWorked && order.type !== 'pause' && order.type !== 'resume';
      // A move with a message count can't be repeated, because nobody knows how many messages the failed step has
      // moved.
      const isRepeatable = order.type !== 'move' || order.count === null;
      if (attempts++ < attemptsMax && isRepeatable) await sleep(this.#ports.clock, retryMs);
      else if (step !== undefined) return { ...step, messages };
      else if (asked.failure === 'declined' && isMoveRequest(order) && !mayMissMessages)
        return { done: false, why: 'no-leader', reason: olderMasterReason, messages };
      else {
        const reason =
          'no master has answered, and the request may have been carried out in part: check the queue and try again';
        return { done: false, why: isRepeatable ? 'no-leader' : 'unknown', reason, messages };
      }
    }
  }

  /**
   * Returns a page of the queues as the master sees them, or as this node does if the master can't be asked. Only the
   * master knows the consumers of queues.
   */
  async list(query: ListQuery): Promise<Page<QueueStatus>> {
    const page = (await this.#ports.requests.listQueues.ask(query)).reply ?? (await this.#listHere(query));
    return { ...page, items: await this.#readings.addTo(page.items, 'broker') };
  }

  /** Returns null if the queue is unknown. */
  async queue(name: string): Promise<QueueAdminView | null> {
    const { reply } = await this.#ports.requests.describeQueue.ask(name);
    const view = reply === 'none' ? null : (reply ?? this.#view(name, false));
    return view && (await this.#readings.addTo([view], 'broker'))[0]!;
  }

  /** Returns null if no master has answered. */
  async existsAtMaster(name: string): Promise<boolean | null> {
    const { reply } = await this.#ports.requests.describeQueue.ask(name);
    return reply === undefined ? null : reply !== 'none';
  }

  /** Returns null if no master has answered. */
  async page(query: PageQuery): Promise<MessagesPage | null> {
    return (await this.#ports.requests.browseQueue.ask(query)).reply ?? null;
  }

  /**
   * Wraps a handler, so that it runs only when all messages whose producers have their RECEIPTs are in their queues.
   */
  #afterAnswered<Request, Reply>(handler: (request: Request) => Promise<Reply>): (request: Request) => Promise<Reply> {
    return async (request) => {
      await this.#ports.work.awaitAnswered();
      return handler(request);
    };
  }

  /** Returns the queues as this node sees them, without asking others. */
  async listLocal(query: LocalListQuery): Promise<Page<QueueStatus>> {
    const page = await this.#listHere(query);
    return { ...page, items: await this.#readings.addTo(page.items, 'node') };
  }

  async #listHere(query: ListQuery): Promise<Page<QueueStatus>> {
    const { broker, pager } = this.#ports;
    const textsOf = ({ name }: QueueRow): readonly (string | null)[] => [name, broker.replica.topicOf(name)];
    const kind = { keyOf: ({ name }: QueueRow) => name, textsOf, sortedBy: sortQueueBy };
    const names = query.withEmptied === true ? broker.status.recentQueueNames() : broker.status.queueNames();
    if (query.sort !== 'name')
      return pager.page<QueueStatus>(query, kind, withCost(broker.status.eachQueue(names), statusCost));
    // Reads the status only of queues on the page, so that very long lists can be read page by page.
    const page = await pager.page(query, kind, namesOf(names, query));
    return { ...page, items: broker.status.queueStatuses(page.items.map(({ name }) => name)) };
  }

  /**
   * Returns this node's account of all queues together, and the accounts of up to `limit` single queues, empty ones
   * included. The queues that have destroyed the most messages come first, then the busiest. Null below feature level
   * 5. `omits` gets each queue with the number of its destroyed messages.
   */
  async localAccounts(
    limit: number,
    hosts?: readonly string[],
    omits: (queue: string, destroyed: number) => boolean = () => false,
  ): Promise<{ readonly total: QueueAccount; readonly queues: readonly NamedAccount[] } | null> {
    const { broker, pager } = this.#ports;
    const query = { limit, after: null, search: '', sort: '', descending: true, ...(hosts && { hosts }) };
    const kind = { keyOf: ({ name }: NamedAccount) => name, textsOf: () => [], sortedBy: rankAccount };
    const { items } = await pager.page<NamedAccount>(query, kind, accountsOf(broker.status, omits));
    const total = broker.status.totalAccount;
    const queues = items.map((account) => ({ ...account, isStream: broker.replica.isStream(account.name) }));
    return total === null ? null : { total, queues };
  }

  #view(queue: string, confirmed: boolean): QueueAdminView | null {
    const { broker, node } = this.#ports;
    // oxlint-disable-next-line no-unused-vars -- the view has all fields except these three
    const { known, dispatch, bound, ...status } = broker.status.describeQueue(queue);
    const consumers = dispatch?.consumers.length ?? 0;
    if (!known && consumers === 0) return null;
    const ready = dispatch?.ready ?? status.depth;
    return { ...status, consumers, unsettled: status.depth - ready, ready, by: node, confirmed };
  }

  async #page({ queue, from, since, limit, bodyBytes }: PageQuery): Promise<MessagesPage | Declined> {
    const { broker, records } = this.#ports;
    const first = since === undefined ? from : Math.max(from, broker.status.offsetAt(queue, since));
    const found = broker.master?.queueAdmin?.browse(queue, first, limit + 1);
    if (found === undefined) return declined;
    let bytes = 0;
    const pageMessages = found.slice(0, limit).filter(({ size }, i) => {
      bytes += size;
      return i === 0 || bytes <= pageBytesMax;
    });
    const read = await records.readPayloads(pageMessages.map(({ position }) => position));
    const messages = pageMessages.flatMap((one, i) => {
      const record = read[i]!;
      return record === 'gone' ? [] : [messageView(one, record === 'lost' ? null : record, bodyBytes)];
    });
    return { queue, messages, next: found[pageMessages.length]?.position ?? null };
  }
}

/**
 * A node of 0.11.0 asks for its moves with `changeQueue`, and reads no tally. It learns from a refusal that messages have
 * stayed. The rights of its user are unknown here, so the reason names no queue but the target of a move.
 */
function refuseIfSomeStay(order: QueueAdminRequest, step: QueueAdminStep): QueueAdminStep {
  if (!step.done || step.tally === undefined || !isMoveRequest(order) || order.ignoreLimits === true) return step;
  const reason = describeTally(order, step.tally, () => order.type === 'move');
  return { done: false, why: 'busy', reason, messages: step.messages };
}

/**
 * `growth`: incoming minus outgoing messages per second. `work`: the due messages, and in a failing queue also its recent
 * failures. A stream is meant to grow, and to have old messages.
 */
export function sortQueueBy(queue: QueueRow, sort: string): number | undefined {
  const { inPerSecond = 0, outPerSecond = 0, oldestAgeMs = -1, stream } = queue;
  if (sort === 'oldestAgeMs') return stream === undefined ? oldestAgeMs : -1;
  if (sort === 'work') return stream === undefined ? countWork(queue) : -1;
  if (sort !== 'growth') return undefined;
  return stream === undefined ? inPerSecond - outPerSecond : 0;
}

function countWork({ depth = 0, delayed = 0, recentFailures }: QueueRow): number {
  return depth - delayed + (recentFailures?.isFailing === true ? recentFailures.failed : 0);
}

function rankAccount(account: QueueAccount): number {
  const destroyed = countLeft(account, destroyingReasons);
  return destroyed > 0 ? destroyed : -1 / (account.entered + 1);
}

function* accountsOf(
  status: Pick<StatusReader, 'accountNames' | 'accountOf'>,
  omits: (queue: string, destroyed: number) => boolean,
): RowSource<NamedAccount> {
  // A copy, because the accounts can change their order between turns.
  for (const name of Array.from(status.accountNames())) {
    const account = status.accountOf(name);
    if (account !== null && !omits(name, countLeft(account, destroyingReasons))) yield { name, ...account };
    yield statusCost;
  }
}

function* namesOf(names: Iterable<string>, { prefixes = [''], hosts }: ListQuery): RowSource<QueueRow> {
  for (const name of names) {
    const compared = hosts?.length === 1 ? plainName(name) : name;
    if (!isNamedQueue(name) || prefixes.some((prefix) => compared.startsWith(prefix))) yield { name };
    yield 2 + prefixes.length / 16;
  }
}

/** `record` is null if it can't be read. */
function messageView(found: BrowsedMessage, record: Uint8Array | null, bodyBytesMax: number): MessageView {
  const { position, state, deadLetter, redelivered, count, size, dueMs, lacksOrigin } = found;
  const described = deadLetter && {
    ...deadLetter,
    ...splitDeadLetterReason(deadLetter.reason),
    ...(lacksOrigin && { lacksOrigin }),
  };
  const common = { id: String(position), deadLetter: described, ...(dueMs !== undefined && { dueMs }) };
  if (record === null) return { ...common, state: 'set-aside', headers: {}, bodyBytes: size, truncated: true };
  const message = readMessage(record, found);
  const { length } = message.body;
  // Of repeated headers the first one counts. The last entry wins in the object, hence the reversed order.
  const headers = Object.fromEntries(messageHeaders(message, redelivered, count + 1).toReversed());
  const shown = message.body.subarray(0, bodyBytesMax);
  const mapEntries = readMapEntries(headers, message.body, bodyBytesMax);
  return {
    ...common,
    state,
    headers,
    bodyBytes: length,
    ...encodeBody(shown, length > bodyBytesMax),
    ...(mapEntries !== null && { mapEntries }),
    truncated: length > bodyBytesMax,
  };
}

/** An incomplete character at the end of truncated text is left out. A body that is not UTF-8 is encoded as base64. */
function encodeBody(
  bytes: Uint8Array,
  isTruncated: boolean,
): { readonly body: string } | { readonly bodyBase64: string } {
  try {
    return { body: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: isTruncated }) };
  } catch {
    return { bodyBase64: Buffer.from(bytes).toString('base64') };
  }
}
