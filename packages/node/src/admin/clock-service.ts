import type { ClockView } from '@lockstep/api';
import type { Broker, Replica } from '@lockstep/core';
import type { Clock, NodeId } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';
import type { NodeAnswers } from '../requests/request-router.ts';
import { formatQuantity, formatDuration } from '../explain/wording.ts';
import type { ClockOutcome, ClockRequest } from './types.ts';

export interface ClockServicePorts {
  readonly node: NodeId;
  readonly requests: NodeRequests;
  readonly clock: Pick<Clock, 'wallMs' | 'timeZoneData'>;
  readonly broker: {
    readonly isMaster: boolean;
    readonly setTime: Broker['setTime'];
    readonly replica: Pick<Replica, 'expiringMessages'>;
    readonly time: Pick<Broker['time'], 'now' | 'aheadMs'>;
  };
  /** Schedules a turn. */
  readonly wake: () => void;
}

/** Shows the clocks of all nodes and sets the broker's time, on whichever node is asked. */
export class ClockService {
  readonly #ports: ClockServicePorts;

  constructor(ports: ClockServicePorts) {
    this.#ports = ports;
    ports.requests.clocks.serve(() => [this.#localClock]);
    ports.requests.setTime.serve((request) => this.#setTime(request));
  }

  list(): Promise<NodeAnswers<ClockView>> {
    return this.#ports.requests.clocks.collect();
  }

  /** Sets the broker's time to the master's wall clock. */
  async set(request: ClockRequest): Promise<ClockOutcome> {
    const { reply, failure } = await this.#ports.requests.setTime.ask(request);
    if (failure === undefined) return reply;
    const reason = 'no master has answered: check the broker with `lockstep status`';
    return { done: false, why: 'no-leader', reason };
  }

  get #localClock(): ClockView {
    const { node, clock, broker } = this.#ports;
    const times = { clockMs: clock.wallMs(), brokerMs: broker.time.now() };
    const { timeZoneData } = clock;
    return { node, isMaster: broker.isMaster, ...times, ...(timeZoneData !== undefined && { timeZoneData }) };
  }

  #setTime({ force }: ClockRequest): ClockOutcome {
    const { broker, wake } = this.#ports;
    const byMs = -Math.round(broker.time.aheadMs);
    if (byMs > 0 && broker.replica.expiringMessages > 0 && !force) {
      const expiring = formatQuantity(broker.replica.expiringMessages, 'message');
      const reason = `the broker's time would move forwards by ${formatDuration(byMs)}, and any of ${expiring} with a time to live that expire before then would be dropped: use --force to set it anyway`;
      return { done: false, why: 'refused', reason };
    }
    if (!broker.setTime())
      return {
        done: false,
        why: 'busy',
        reason: 'the time has just been set, or the master has just changed: try again',
      };
    wake();
    return { done: true, byMs };
  }
}
