import type { Broker, Replica } from '@lockstep/core';
import type { Clock, NodeId } from '@lockstep/kernel';

import { askNodes } from '../ask-nodes.ts';
import type { AskingNode, NodeAnswers } from '../ask-nodes.ts';
import { formatQuantity, formatDuration } from '../explain/wording.ts';

/** An item of `GET /api/v1/clocks`. */
export interface ClockView {
  readonly node: NodeId;
  /** Whether the node is the master, whose time is the broker's. The other nodes follow it. */
  readonly isMaster: boolean;
  /**
   * The wall clock of the node's machine and the broker's time as the node knows it, in milliseconds since the epoch.
   */
  readonly clockMs: number;
  readonly brokerMs: number;
}

export interface ClockRequest {
  /** Set the time even if messages expire because of it. */
  readonly force: boolean;
}

export type ClockOutcome =
  /** Milliseconds by which the broker's time has moved forwards; negative: backwards. */
  | { readonly done: true; readonly byMs: number }
  | { readonly done: false; readonly why: 'refused' | 'busy' | 'no-leader'; readonly reason: string };

export interface ClockServicePorts extends AskingNode {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly broker: {
    readonly isMaster: boolean;
    readonly setTime: Broker['setTime'];
    readonly replica: Pick<Replica, 'expiringMessages'>;
    readonly time: Broker['time'];
  };
  /** Schedules a turn. */
  readonly wake: () => void;
}

/** Shows the clocks of all nodes and sets the broker's time, on whichever node is asked. */
export class ClockService {
  readonly #ports: ClockServicePorts;

  constructor(ports: ClockServicePorts) {
    this.#ports = ports;
    ports.questions.onQuestion(async (question, asLeader) => {
      if (typeof question !== 'object' || question === null) return null;
      if ('clocks' in question) return [this.#localClock];
      return asLeader && 'setTime' in question ? this.#setTime(question.setTime as ClockRequest) : null;
    });
  }

  async list(): Promise<NodeAnswers<ClockView>> {
    const { items, missing } = await askNodes<ClockView>(this.#ports, { clocks: true });
    return { items: [this.#localClock, ...items], missing };
  }

  /** Sets the broker's time to the master's wall clock. */
  async set(request: ClockRequest): Promise<ClockOutcome> {
    const answered = await this.#ports.questions.askLeader({ setTime: request });
    if (answered !== null && answered.answer !== null) return answered.answer as ClockOutcome;
    const reason =
      'no master that can set the time has answered: find the master with `lockstep status`; if its version is older, upgrade it, or transfer mastership with `lockstep transfer`';
    return { done: false, why: 'no-leader', reason };
  }

  get #localClock(): ClockView {
    const { node, clock, broker } = this.#ports;
    return { node, isMaster: broker.isMaster, clockMs: clock.wallMs(), brokerMs: broker.time.now() };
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
