import { FrameError } from '../session/frame-error.ts';
import { openAccess } from '@lockstep/core';
import type { BrokerPort, ConnectCredentials, ConnectionOrigin } from '@lockstep/core';
import type { Timer } from '@lockstep/kernel';
import type { Session } from '../session/session.ts';
import type { ClientLog, StompConnectionOptions } from './stomp-connection-options.ts';

/**
 * Checks a new client's login, and limits the time until it is connected. If this node cannot admit the client in time,
 * for example because it is overloaded or has no master, the connection is closed without an ERROR, so that the client
 * tries another node.
 */
export class ClientAdmission {
  readonly #session: Session;
  readonly #port: BrokerPort;
  readonly #options: StompConnectionOptions;
  readonly #log: ClientLog;
  readonly #connectTimer: Timer;
  #waitTimer: Timer | null = null;
  #cancelLoginCheck: (() => void) | null = null;

  constructor(session: Session, port: BrokerPort, options: StompConnectionOptions, log: ClientLog) {
    this.#session = session;
    this.#port = port;
    this.#options = options;
    this.#log = log;
    const { connectMs } = options.limits;
    this.#connectTimer = options.clock.setTimer(connectMs, () => {
      if (!session.isAdmitting)
        return session.finish(
          new FrameError({ code: 'timed-out', message: `No CONNECT frame within ${connectMs} ms` }),
        );
      log('warn', 'client rejected: node overloaded', { reason: `login not checked within ${connectMs} ms` });
      session.drop('turned-away');
    });
  }

  /** Calls `onChecked` after the session has processed the result, before or after this method returns. */
  checkLogin(claim: ConnectCredentials, from: ConnectionOrigin, onChecked: () => void): void {
    const session = this.#session;
    // The CONNECT may have waited for the broker to accept requests (`limitWait`). That wait is over, and only
    // `limits.connectMs` limits the check of the login.
    this.#waitTimer?.cancel();
    this.#waitTimer = null;
    let isAnswered = false;
    const cancel = (this.#options.access ?? openAccess).admit(claim, from, (admission) => {
      isAnswered = true;
      this.#cancelLoginCheck = null;
      if (!session.isAdmitting) return;
      if (admission.outcome === 'overloaded')
        this.#log('warn', 'client rejected: node overloaded', { reason: admission.message });
      session.completeLogin(admission, from.remote.host);
      if (session.isAdmitting) this.limitWait('its client-id is in use by a client that is silent');
      onChecked();
    });
    if (!isAnswered) this.#cancelLoginCheck = cancel;
  }

  cancelLoginCheck(): void {
    this.#cancelLoginCheck?.();
  }

  /**
   * Disconnects the client if it would have to wait too long: another node may accept it sooner. `contested`: given if
   * the client waits for a client-id that another connection holds, and says so for the log. This wait may last longer,
   * because the holder must be probed.
   */
  limitWait(contested?: string): void {
    const { clock, flow } = this.#options;
    const leave = (reason: string): void => {
      this.#log('info', 'CONNECT not accepted in time: connection closed', { reason });
      this.#session.drop('turned-away');
    };
    // A starting node may open its listeners before it has recovered its data, which would use up the usual wait.
    const waitMs = this.#port.isStarting ? flow.connectWaitMsMax : flow.connectWaitMs;
    this.#waitTimer ??= clock.setTimer(waitMs, () => {
      if (contested === undefined || !this.#port.isAccepting) return leave(this.#port.blockedReason);
      // The holder of the client-id is still being probed. Turning the client away would not help, because at another
      // node it would have to wait for the same probe.
      this.#waitTimer = clock.setTimer(flow.connectWaitMsMax - waitMs, () => leave(contested));
    });
  }

  /** The client is connected, or its connection ends. */
  cancelTimers(): void {
    this.#connectTimer.cancel();
    this.#waitTimer?.cancel();
  }
}
