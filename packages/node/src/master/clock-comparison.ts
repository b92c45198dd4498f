import type { RunnerOptions } from '../runner/runner-options.ts';

/** A smaller difference between the master's clock and the broker's time needs no second opinion. */
const differenceMinMs = 500;
const askAgainMs = 5000;

/** Tells the master's `BrokerTime` what the clocks of the other voters show. */
export class ClockComparison {
  readonly #options: Pick<RunnerOptions, 'clock' | 'broker' | 'log'>;
  #askedAtMs = -Infinity;

  constructor(options: Pick<RunnerOptions, 'clock' | 'broker' | 'log'>) {
    this.#options = options;
  }

  /** Passes on what the log knows. Call it before a mastership starts. */
  update(): void {
    const { broker, log } = this.#options;
    const { timesMs, neededCount } = log().voterClocks.current;
    broker.time.setOtherClocks(timesMs, neededCount);
  }

  /** Called periodically on the master. */
  check(): void {
    const { broker, clock, log } = this.#options;
    if (Math.abs(broker.time.aheadMs) < differenceMinMs || clock.monotonicMs() - this.#askedAtMs < askAgainMs) return;
    this.#askedAtMs = clock.monotonicMs();
    void log()
      .voterClocks.refresh()
      .then(() => this.update());
  }
}
