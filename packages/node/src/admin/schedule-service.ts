import { endlessRepeat, inspectCommand, readMessage } from '@lockstep/core';
import type { Mastership, Replica, ScheduledJob } from '@lockstep/core';
import { defaultHost, hostOption, jobQueue } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { DeliveryRecordSource } from '../runner/effect-delivery.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { JobOutcome } from './types.ts';

/** A schedule, as an item of `GET /api/v1/jobs`. */
export interface JobView {
  readonly id: string;
  /** Empty: it has none. */
  readonly name: string;
  readonly destination: string;
  /**
   * The next time at which it is sent, by the broker's time in milliseconds since the epoch; null while it is being
   * sent.
   */
  readonly nextMs: number | null;
  /** Like the `AMQ_SCHEDULED_` headers of its SEND. */
  readonly delayMs: number;
  readonly periodMs: number;
  /** Null: it repeats without end. */
  readonly repeat: number | null;
  readonly cron: string;
  /** The time zone of `cron`; empty without one. */
  readonly timeZone: string;
}

export interface JobServicePorts {
  readonly clock: Clock;
  readonly broker: {
    readonly master: Pick<Mastership, 'queueAdmin'> | null;
    readonly mastershipNumber: number;
    readonly replica: Pick<Replica, 'scheduledJobs'>;
  };
  readonly records: Pick<DeliveryRecordSource, 'readPayloads'>;
  readonly requests: NodeRequests;
  /** Schedules a turn. */
  readonly wake: () => void;
}

/** Maximum number of listed schedules. */
const jobsMax = 10_000;
const removalTimeoutMs = 3000;
const pollMs = 20;

const notMaster: JobOutcome = {
  done: false,
  why: 'no-leader',
  reason: 'no master that can delete schedules has answered: check the master and its version with `lockstep status`',
};

/** Lists the schedules as this node knows them, and lets the master delete schedules. */
export class JobService {
  readonly #ports: JobServicePorts;

  constructor(ports: JobServicePorts) {
    this.#ports = ports;
    ports.requests.removeJob.serve((id) => this.#remove(id));
  }

  /** The schedules of one virtual host, or of all hosts, sorted by their next run. */
  async list(host?: string): Promise<readonly JobView[]> {
    const { broker, records } = this.#ports;
    const jobs = broker.replica
      .scheduledJobs(host)
      .toSorted((one, other) => one.nextMs - other.nextMs)
      .slice(0, jobsMax);
    const read = await records.readPayloads(jobs.map(({ position }) => position));
    return jobs.flatMap((job, i) => {
      const record = read[i];
      return record instanceof Uint8Array ? [jobView(job, record)] : [];
    });
  }

  /** A schedule of another virtual host counts as unknown. */
  async remove(id: string, host: string = defaultHost): Promise<JobOutcome> {
    if (!/^\d+$/.test(id)) return unknownJob(id, host);
    return (await this.#ports.requests.removeJob.ask(host === defaultHost ? id : `${id} ${host}`)).reply ?? notMaster;
  }

  /**
   * Runs on the master. `request` is the schedule's id, such as `17`. Outside the default host, a blank and the virtual
   * host follow: `17 shop`.
   */
  async #remove(request: string): Promise<JobOutcome> {
    const [, id = '', host = defaultHost] = /^([^ ]*)(?: (.*))?$/s.exec(request)!;
    const job = Number(id);
    const { broker, clock, wake } = this.#ports;
    const { mastershipNumber: mastership } = broker;
    const queueAdmin = broker.master?.queueAdmin ?? null;
    if (queueAdmin === null) return notMaster;
    if (!broker.replica.scheduledJobs(host).some(({ position }) => position === job)) return unknownJob(id, host);
    const removal = queueAdmin.removeJobs([job], host);
    for (const endMs = clock.monotonicMs() + removalTimeoutMs; clock.monotonicMs() < endMs;) {
      if (removal.advance()) return { done: true };
      wake();
      await new Promise<void>((resolve) => void clock.setTimer(pollMs, resolve));
      if (broker.mastershipNumber !== mastership) return notCommitted(host);
    }
    return notCommitted(host);
  }
}

function notCommitted(host: string): JobOutcome {
  const reason = `the change was not committed in time: check with \`lockstep jobs${hostOption(host)}\` whether the schedule still exists, and try again`;
  return { done: false, why: 'busy', reason };
}

function unknownJob(id: string, host: string): JobOutcome {
  return {
    done: false,
    why: 'not-found',
    reason: `there is no schedule ${id}: \`lockstep jobs${hostOption(host)}\` lists them`,
  };
}

function jobView({ position, nextMs }: ScheduledJob, record: Uint8Array): JobView {
  const { attributes } = readMessage(record, { position, destination: jobQueue, deadLetter: null });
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
