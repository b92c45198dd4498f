import type { ForwardedMessage, ForwardingTarget } from '@lockstep/core';

import { bridgeIncarnation } from '../remote-demand-view.ts';

/**
 * More than the messages per millisecond that a connection can receive, so that numbers never overlap between
 * connections.
 */
const numbersPerMs = 256;

/**
 * Numbers topic messages for their receiving brokers, in place of the remote broker, which does not number them. No
 * number occurs twice, even on different connections.
 */
export class TopicNumbers {
  /** The numbers of this connection begin after this one. */
  readonly #first: number;
  /** By receiving broker: the last number that it was given. */
  readonly #last = new Map<string, number>();

  /** `openedMs`: greater than for every earlier connection. */
  constructor(openedMs: number) {
    this.#first = openedMs * numbersPerMs;
  }

  /**
   * Gives one message the next number for each of the brokers. A receiver drops a number that it has had from that
   * `origin`. `peer`: the remote broker's id, which `origin` names as the source of the numbers.
   */
  address(peer: string, brokers: readonly string[]): Pick<ForwardedMessage, 'origin' | 'to'> {
    const to = brokers.map((broker): ForwardingTarget => {
      const number = (this.#last.get(broker) ?? this.#first) + 1;
      this.#last.set(broker, number);
      return [broker, number];
    });
    return { origin: `${peer}/${bridgeIncarnation}`, to };
  }
}
