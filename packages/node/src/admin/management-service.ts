import {
  DestinationPattern,
  inspectCommand,
  isWithin,
  readMessage,
  readRouteTopic,
  splitComposite,
} from '@lockstep/core';
import type {
  ChangedDeadLetters,
  DeadLetterRequest,
  DeletionEvent,
  DeletionRequest,
  ManagementFailure,
  ManagementSource,
  NameChanges,
  Replica,
  ScheduledMessage,
  ScheduleSearch,
  StatusReader,
} from '@lockstep/core';
import {
  defaultHost,
  hostOf,
  isDurableQueue,
  isNamedQueue,
  isNamedTopic,
  isTopic,
  plainName,
  scheduleQueue,
} from '@lockstep/kernel';
import type { Clock, LogPosition, SessionId } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';
import type { DeliveryRecordSource } from '../runner/effect-delivery.ts';
import { catchUpWithMaster } from './catch-up.ts';
import type { ClientService } from './client-service.ts';
import { FollowedNames } from './followed-names.ts';
import { queuePages } from './queue-pages.ts';
import type { QueueService } from './queue-service.ts';
import type { QueueAdminRefusal, QueueAdminRequest } from './types.ts';

export interface ManagementServicePorts {
  readonly clock: Clock;
  readonly featureLevel: () => number;
  readonly audit: (event: DeletionEvent) => void;
  readonly addressOf: (session: SessionId) => string | null;
  readonly broker: {
    readonly replica: Pick<Replica, 'applied' | 'listSchedules'>;
    readonly status: Pick<StatusReader, 'eachDelayed'>;
  };
  readonly records: Pick<DeliveryRecordSource, 'readPayloads'>;
  readonly requests: NodeRequests;
  readonly queues: Pick<QueueService, 'carryOut' | 'list'>;
  readonly clients: Pick<ClientService, 'all'>;
}

/** A stored message that waits for its time. `queue` is `scheduleQueue` for a schedule. */
interface WaitingMessage {
  readonly queue: string;
  readonly position: number;
  readonly size: number;
}

/** The limits for the records that are read together. A larger message is read alone. */
const batchMessagesMax = 256;
const batchBytesMax = 1024 * 1024;
/** The chunks of queues, or the schedules, that a search passes in a turn. */
const stepsPerTurn = 1000;
const namesPerPage = 2000;
/** An older master would ignore `cameFrom`, and change the dead letters of other queues. */
const deadLetterRequestsLevel = 12;

const failureCodes: Readonly<Record<QueueAdminRefusal['why'], ManagementFailure['code']>> = {
  busy: 'in-use',
  outdated: 'in-use',
  refused: 'invalid-destination',
  'not-found': 'invalid-destination',
  'no-leader': 'unavailable',
  unknown: 'outcome-unknown',
};

/** Lets clients list, delete and retry what operators can, with the same services. */
export class ManagementService implements ManagementSource {
  readonly #ports: ManagementServicePorts;
  readonly #names: Readonly<Record<'queue' | 'topic', FollowedNames>>;

  constructor(ports: ManagementServicePorts) {
    this.#ports = ports;
    const { clock, queues, clients } = ports;
    async function* listQueues(): AsyncGenerator<readonly { readonly name: string }[], void> {
      for await (const page of queuePages(queues, { withEmptied: true }))
        yield page.filter(({ name }) => isNamedQueue(name));
    }
    async function* listTopics(): AsyncGenerator<readonly { readonly name: string }[], void> {
      const { items } = await clients.all('topics');
      for (let from = 0; from < items.length; from += namesPerPage) yield items.slice(from, from + namesPerPage);
    }
    this.#names = { queue: new FollowedNames(clock, listQueues), topic: new FollowedNames(clock, listTopics) };
  }

  followNames(kind: 'queue' | 'topic'): AsyncIterable<NameChanges> {
    return this.#names[kind].follow();
  }

  /** Cancels the timers. */
  close(): void {
    for (const names of Object.values(this.#names)) names.close();
  }

  async deleteDestination(request: DeletionRequest): Promise<ManagementFailure | null> {
    const { destination } = request;
    // A topic stores nothing, and ends with its last subscriber.
    if (isNamedTopic(destination))
      return (await this.#hasSubscribers(destination))
        ? { code: 'in-use', reason: 'it has subscribers or durable subscriptions: end them first' }
        : null;
    const { queues, audit } = this.#ports;
    // The client may have left when the deletion ends.
    const event = this.#describe(request);
    const result = await queues.carryOut({ type: 'delete', queue: destination, forced: false }, () => false);
    const { messages } = result;
    if (result.done || result.why === 'not-found') {
      audit({ ...event, result: 'done', messages });
      return null;
    }
    // A client cannot force a deletion.
    const reason = result.reason.replace(', or force the deletion', '');
    const mayHaveEffect = messages > 0 || result.why === 'unknown';
    audit({ ...event, result: mayHaveEffect ? 'failed' : 'refused', reason, messages });
    return { code: failureCodes[result.why], reason };
  }

  async changeDeadLetters(request: DeadLetterRequest): Promise<ChangedDeadLetters | ManagementFailure> {
    const { queues, audit, featureLevel } = this.#ports;
    if (featureLevel() < deadLetterRequestsLevel) {
      const reason = `clients can change dead letters from feature level ${deadLetterRequestsLevel} on: upgrade all nodes`;
      return { code: 'unsupported', reason };
    }
    const { destination: queue, cameFrom } = request;
    const order: QueueAdminRequest =
      request.action === 'retry'
        ? { type: 'retry', queue, cameFrom }
        : { type: request.action, queue, cameFrom, id: request.id };
    const event = this.#describe(request);
    const result = await queues.carryOut(order, (name) => name === cameFrom);
    const { messages } = result;
    if (result.done) {
      audit({ ...event, result: 'done', messages });
      return { messages, stayed: result.stayed ?? 0 };
    }
    const { why, reason } = result;
    audit({ ...event, result: messages > 0 || why === 'unknown' ? 'failed' : 'refused', reason, messages });
    if (why === 'not-found') return { messages, stayed: 0 };
    if (why === 'refused') return { code: 'unsupported', reason };
    return { code: result.isFull === true ? 'queue-full' : failureCodes[why], reason };
  }

  noteDenial(request: DeletionRequest | DeadLetterRequest, reason: string): void {
    this.#ports.audit({ ...this.#describe(request), result: 'refused', reason });
  }

  noteJobRemoval(request: DeletionRequest): void {
    this.#ports.audit({ ...this.#describe(request), action: 'remove-jobs', result: 'done' });
  }

  #describe(request: DeletionRequest | DeadLetterRequest): Omit<DeletionEvent, 'result'> {
    const { destination, session, user } = request;
    const action = 'action' in request ? request.action : 'delete';
    const host = hostOf(destination);
    const address = this.#ports.addressOf(session);
    return { action, user, address, subject: plainName(destination), ...(host !== defaultHost && { host }) };
  }

  async #hasSubscribers(topic: string): Promise<boolean> {
    const { clock, queues, clients } = this.#ports;
    const hosts = [hostOf(topic)];
    const covers = (part: string): boolean => DestinationPattern.parse(part)?.covers(topic) === true;
    for (const [i, { name, consumers }] of (await clients.all('topics', '', hosts)).items.entries()) {
      if (consumers > 0 && covers(name)) return true;
      if ((i + 1) % stepsPerTurn === 0) await new Promise<void>((resolve) => clock.atNextTurn(resolve));
    }
    for await (const page of queuePages(queues, { hosts, prefixes: [] }))
      if (page.some((one) => isDurableQueue(one.name) && splitComposite(one.topic ?? '').some(covers))) return true;
    return false;
  }

  async findScheduled(search: ScheduleSearch): Promise<AsyncIterable<readonly ScheduledMessage[]> | null> {
    if (!(await catchUpWithMaster(this.#ports))) return null;
    return this.#readInBatches(search);
  }

  async *#readInBatches(search: ScheduleSearch): AsyncGenerator<readonly ScheduledMessage[], void> {
    let batch: WaitingMessage[] = [];
    let bytes = 0;
    let steps = 0;
    for (const waiting of this.#eachWaiting(search)) {
      if (waiting !== null) batch.push(waiting);
      bytes += waiting?.size ?? 0;
      if (++steps < stepsPerTurn && batch.length < batchMessagesMax && bytes < batchBytesMax) continue;
      yield await this.#read(batch, search);
      [batch, bytes, steps] = [[], 0, 0];
      await new Promise<void>((resolve) => this.#ports.clock.atNextTurn(resolve));
    }
    yield await this.#read(batch, search);
  }

  /** Null is a step that has found nothing. */
  *#eachWaiting({ host, period, isVisible, only }: ScheduleSearch): Generator<WaitingMessage | null, void> {
    const { replica, status } = this.#ports.broker;
    const schedules = replica.listSchedules(host, only === 'schedules' ? undefined : only);
    for (const { position, size, nextMs } of schedules)
      yield period === null || isWithin(period, nextMs) ? { queue: scheduleQueue, position, size } : null;
    if (only === undefined) yield* status.eachDelayed(period, (queue) => hostOf(queue) === host && isVisible(queue));
  }

  /** Only its record names the destination of a schedule. A message that has left meanwhile is skipped. */
  async #read(batch: readonly WaitingMessage[], { isVisible }: ScheduleSearch): Promise<readonly ScheduledMessage[]> {
    const records = await this.#ports.records.readPayloads(batch.map(({ position }) => position as LogPosition));
    return batch.flatMap(({ queue, position }, i) => {
      const record = records[i];
      if (!(record instanceof Uint8Array)) return [];
      const isSchedule = queue === scheduleQueue;
      const route = isSchedule ? (inspectCommand(record)?.queue ?? '') : queue;
      const destination = isTopic(route) ? readRouteTopic(route) : route;
      if (!splitComposite(destination).every(isVisible)) return [];
      const message = readMessage(record, { position: position as LogPosition, destination: queue, deadLetter: null });
      return { message, destination, isSchedule };
    });
  }
}
