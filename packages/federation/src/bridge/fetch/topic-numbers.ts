import type { ForwardedMessage, ForwardingTarget } from '@lockstep/core';

import { bridgeIncarnation } from '../remote-demand-view.ts';

/**
 * More messages than a bridge can receive in a millisecond. A bridge that opens at 1,000 ms counts from 256,000. One
 * that opens 10 ms later counts from 258,560, which the first cannot have reached.
 */
const numbersPerMs = 256;

/**
 * Numbers topic messages for their receiving brokers, in place of the remote broker, which does not number them. No
 * number occurs twice, even after the link was down. A new instance is made each time the link comes up.
 */
export class TopicNumbers {
  /** The numbers of this instance begin after this one. */
  readonly #base: number;
  /** By receiving broker: the last number that it was given. */
  readonly #last = new Map<string, number>();

  /** `openedMs`: when the link came up. It is greater than for every earlier instance. */
  constructor(openedMs: number) {
    this.#base = openedMs * numbersPerMs;
  }

  /**
   * Gives one message the next number for each of the brokers. A receiver drops a number that it has had from that
   * `origin`. `peer`: the remote broker's id, which `origin` names as the source of the numbers.
   */
  address(peer: string, brokers: readonly string[]): Pick<ForwardedMessage, 'origin' | 'to'> {
    const to = brokers.map((broker): ForwardingTarget => {
      const number = (this.#last.get(broker) ?? this.#base) + 1;
      this.#last.set(broker, number);
      return [broker, number];
    });
    return { origin: `${peer}/${bridgeIncarnation}`, to };
  }
}
