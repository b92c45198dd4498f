import type { ScheduleView } from '@lockstep/api';
import { endlessRepeat, inspectCommand, readMessage } from '@lockstep/core';
import type { Mastership, Replica, StoredSchedule } from '@lockstep/core';
import { defaultHost, hostOption, scheduleQueue } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { DeliveryRecordSource } from '../runner/effect-delivery.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { ScheduleOutcome } from './types.ts';

export interface ScheduleServicePorts {
  readonly clock: Clock;
  readonly broker: {
    readonly master: Pick<Mastership, 'queueAdmin'> | null;
    readonly mastershipNumber: number;
    readonly replica: Pick<Replica, 'listSchedules'>;
  };
  readonly records: Pick<DeliveryRecordSource, 'readPayloads'>;
  readonly requests: NodeRequests;
  /** Schedules a turn. */
  readonly wake: () => void;
}

/** Maximum number of listed schedules. */
const schedulesMax = 10_000;
const removalTimeoutMs = 3000;
const pollMs = 20;

const notMaster: ScheduleOutcome = {
  done: false,
  why: 'no-leader',
  reason: 'no master has answered: check the broker with `lockstep status`',
};

/** Lists the schedules as this node knows them, and lets the master delete schedules. */
export class ScheduleService {
  readonly #ports: ScheduleServicePorts;

  constructor(ports: ScheduleServicePorts) {
    this.#ports = ports;
    ports.requests.removeJob.serve((id) => this.#remove(id));
  }

  /** The schedules of one virtual host, or of all hosts, sorted by their next run. */
  async list(host?: string): Promise<readonly ScheduleView[]> {
    const { broker, records } = this.#ports;
    const schedules = broker.replica
      .listSchedules(host)
      .toSorted((one, other) => one.nextMs - other.nextMs)
      .slice(0, schedulesMax);
    const read = await records.readPayloads(schedules.map(({ position }) => position));
    return schedules.flatMap((stored, i) => {
      const record = read[i];
      return record instanceof Uint8Array ? [scheduleView(stored, record)] : [];
    });
  }

  /** A schedule of another virtual host counts as unknown. */
  async remove(id: string, host: string = defaultHost): Promise<ScheduleOutcome> {
    if (!/^\d+$/.test(id)) return unknownSchedule(id, host);
    return (await this.#ports.requests.removeJob.ask(host === defaultHost ? id : `${id} ${host}`)).reply ?? notMaster;
  }

  /**
   * Runs on the master. `request` is the schedule's id, such as `17`. Outside the default host, a blank and the virtual
   * host follow: `17 shop`.
   */
  async #remove(request: string): Promise<ScheduleOutcome> {
    const [, id = '', host = defaultHost] = /^([^ ]*)(?: (.*))?$/s.exec(request)!;
    const stored = Number(id);
    const { broker, clock, wake } = this.#ports;
    const { mastershipNumber: mastership } = broker;
    const queueAdmin = broker.master?.queueAdmin ?? null;
    if (queueAdmin === null) return notMaster;
    if (!broker.replica.listSchedules(host).some(({ position }) => position === stored))
      return unknownSchedule(id, host);
    const removal = queueAdmin.removeSchedules([stored], host);
    for (const endMs = clock.monotonicMs() + removalTimeoutMs; clock.monotonicMs() < endMs;) {
      if (removal.advance()) return { done: true };
      wake();
      await new Promise<void>((resolve) => void clock.setTimer(pollMs, resolve));
      if (broker.mastershipNumber !== mastership) return notCommitted(host);
    }
    return notCommitted(host);
  }
}

function notCommitted(host: string): ScheduleOutcome {
  const reason = `the change was not committed in time: check with \`lockstep jobs${hostOption(host)}\` whether the schedule still exists, and try again`;
  return { done: false, why: 'busy', reason };
}

function unknownSchedule(id: string, host: string): ScheduleOutcome {
  return {
    done: false,
    why: 'not-found',
    reason: `there is no schedule ${id}: \`lockstep jobs${hostOption(host)}\` lists them`,
  };
}

function scheduleView({ position, nextMs }: StoredSchedule, record: Uint8Array): ScheduleView {
  const { attributes } = readMessage(record, { position, destination: scheduleQueue, deadLetter: null });
  const { delayMs = 0, periodMs = 0, repeat = 0, cron = '', named } = attributes?.schedule ?? {};
  return {
    id: String(position),
    name: named?.name ?? '',
    destination: inspectCommand(record)?.queue ?? '',
    nextMs: nextMs === 0 ? null : nextMs,
    delayMs,
    periodMs,
    repeat: repeat === endlessRepeat ? null : repeat,
    cron,
    timeZone: cron === '' ? '' : named?.zone || 'UTC',
  };
}
