import type { AdvisoryEvent } from '@lockstep/core';
import type { LinkDetails } from '@lockstep/federation';
import type { Logger } from '@lockstep/kernel';

/** What has been logged about a link since it last changed between up and down. */
interface LoggedState {
  readonly isUp: boolean;
  /** The logged reasons why the link is down. Each address of the link can fail for another reason. */
  readonly reasons: Set<string>;
}

/** Further reasons for the same outage are not logged. */
const reasonsMax = 5;

/**
 * Logs when a link goes up or down, once each time instead of at every attempt to connect. It also publishes an
 * *advisory*, a message by which clients can watch the broker: `started` when a link goes up, and `stopped` when one
 * that was up goes down.
 */
export class LinkLogger {
  readonly #log: Logger;
  readonly #isConfigured: (link: string) => boolean;
  readonly #advise: (advisoryEvent: AdvisoryEvent) => void;
  /** By link. */
  readonly #logged = new Map<string, LoggedState>();
  /** A link may have changed since `logChanges` last read the links. */
  #isCheckDue = true;
  #isReconnectTimeOver = false;

  /** `isConfigured`: whether the configuration has the link. */
  constructor(log: Logger, advise: (advisoryEvent: AdvisoryEvent) => void, isConfigured: (link: string) => boolean) {
    this.#isConfigured = isConfigured;
    this.#log = log;
    this.#advise = advise;
  }

  /** Call it after a link has connected, disconnected, or failed to connect. */
  scheduleCheck(): void {
    this.#isCheckDue = true;
  }

  /** Call it when the links end. When they open again, their states are logged anew. */
  reset(): void {
    this.#logged.clear();
    this.#isReconnectTimeOver = false;
    this.#isCheckDue = true;
  }

  logChanges(links: { readonly details: readonly LinkDetails[] }): void {
    if (!this.#isCheckDue) return;
    this.#isCheckDue = false;
    for (const link of links.details) this.#logChange(link);
  }

  #logChange({ name, state, peer, lastError, bound }: LinkDetails): void {
    const before = this.#logged.get(name);
    if (state === 'open') {
      if (before?.isUp === true) return;
      this.#logged.set(name, { isUp: true, reasons: new Set() });
      this.#log.info(`link ${name}: connected with broker ${peer ?? ''}`, { link: name, peer });
      return this.#publishAdvisory(name, peer, 'started', '');
    }
    // A link that is still making its first attempt to connect has no reason yet, and is not logged.
    const reason = state === 'paused' ? 'paused' : (lastError?.reason ?? this.#describeUnconnected(name, bound));
    if (reason === undefined) return;
    const reasons = before?.isUp === false ? before.reasons : new Set<string>();
    if (reasons.has(reason) || reasons.size >= reasonsMax) return;
    this.#logged.set(name, { isUp: false, reasons: reasons.add(reason) });
    const level = state === 'paused' ? 'info' : 'warn';
    this.#log[level](`link ${name} is down: ${reason}`, { link: name, peer, bound });
    if (before?.isUp === true) this.#publishAdvisory(name, peer, 'stopped', reason);
  }

  /** The time for other brokers to reconnect has passed: reports those that have not. */
  endReconnectTime(): void {
    this.#isReconnectTimeOver = true;
    this.#isCheckDue = true;
  }

  /**
   * Returns the reason to log for a link that is down without an error; undefined: there is nothing to log.
   *
   * A link that is not configured here makes no attempts, and so has no error. Either it was removed, or the other
   * broker has not opened it since the master changed. Such a link matters only if messages have left their queues for
   * it and lack an answer. `bound` counts these messages.
   */
  #describeUnconnected(name: string, bound: number): string | undefined {
    if (!this.#isReconnectTimeOver || this.#isConfigured(name) || bound === 0) return undefined;
    return `the remote broker has not connected, and ${bound} messages wait for it; \`lockstep links release ${name}\` returns them to their queues`;
  }

  #publishAdvisory(link: string, peer: string | null, event: 'started' | 'stopped', reason: string): void {
    this.#advise({ kind: 'NetworkBridge', destination: null, details: { event, link, peer, reason } });
  }
}
