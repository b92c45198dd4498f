import { alignedDelay } from '@lockstep/kernel';
import type { Clock, Timer } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';
import type { NodeAnswers } from '../requests/request-router.ts';
import type { AlarmRegistry } from './alarm-registry.ts';
import type { Alarm, AlarmCheck } from './types.ts';

const checkIntervalMs = 2000;

export interface AlarmServicePorts {
  readonly requests: NodeRequests;
  readonly clock: Clock;
  readonly book: AlarmRegistry;
  readonly finders: readonly AlarmCheck[];
}

/** Runs this node's alarm checks from `start` on, and collects the alarms of all nodes for whichever node is asked. */
export class AlarmService {
  readonly #ports: AlarmServicePorts;
  #timer: Timer | null = null;

  constructor(ports: AlarmServicePorts) {
    this.#ports = ports;
    ports.requests.alarms.serve(() => this.local);
  }

  /** The alarms of this node. */
  get local(): readonly Alarm[] {
    return this.#ports.book.alarms;
  }

  start(): void {
    const { clock } = this.#ports;
    this.#timer = clock.setTimer(alignedDelay(clock.monotonicMs(), checkIntervalMs), () => {
      this.#ports.book.update(this.#ports.finders.flatMap((find) => find()));
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  list(): Promise<NodeAnswers<Alarm>> {
    return this.#ports.requests.alarms.collect();
  }
}
