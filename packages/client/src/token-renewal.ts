import { encodeUtf8 } from '@lockstep/stomp-server/codec';

import type { ClientClock, ClientTimer } from './connection/streams.ts';
import type { OutgoingFrame } from './connection/client-connection.ts';

export interface TokenRenewalPorts {
  readonly clock: ClientClock;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly getToken: () => string | Promise<string>;
  readonly send: (frame: OutgoingFrame) => Promise<void>;
}

const pauseMsMin = 1000;

/**
 * Gives one connection a new token before its token expires. It asks the program when half of the remaining time has
 * passed, so a failure or an unchanged token leads to further attempts. If all fail, the broker ends the session, and
 * the client reconnects.
 */
export class TokenRenewal {
  readonly #ports: TokenRenewalPorts;
  #token = '';
  /** By the monotonic clock. NaN: the passcode is not a JWT that expires. */
  #expiresMs = NaN;
  #timer: ClientTimer | null = null;
  #isStopped = false;

  constructor(token: string, ports: TokenRenewalPorts) {
    this.#ports = ports;
    this.#accept(token);
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #accept(token: string): void {
    const { exp = NaN, iat = -Infinity } = readClaims(token);
    const lifetimeMs = (exp - iat) * 1000;
    const restMs = exp * 1000 - this.#ports.wallMs();
    this.#token = token;
    // The broker has accepted the token. If the remaining time is negative or longer than the token's lifetime, this
    // machine's clock is wrong, and the lifetime counts instead.
    this.#expiresMs = this.#ports.clock.monotonicMs() + (restMs > 0 ? Math.min(restMs, lifetimeMs) : lifetimeMs);
  }

  #schedule(): void {
    const { clock } = this.#ports;
    const restMs = this.#expiresMs - clock.monotonicMs();
    if (this.#isStopped || !(restMs > 0 && restMs < Infinity)) return;
    this.#timer = clock.setTimer(Math.max(restMs / 2, pauseMsMin), () => void this.#renew());
  }

  async #renew(): Promise<void> {
    try {
      const token = await this.#ports.getToken();
      if (!this.#isStopped && token !== this.#token) {
        await this.#ports.send({
          command: 'SEND',
          headers: [['destination', '/session/token']],
          body: encodeUtf8(token),
        });
        this.#accept(token);
      }
    } catch {
      // The next attempt may succeed. Otherwise `onDisconnected` reports the end of the session.
    }
    this.#schedule();
  }
}

/**
 * Wraps the program's `passcode` function. Once that function has returned a JWT, a result that is not a JWT counts as
 * a failure of the function. Such a text is usually the error page of a web server. The broker would refuse it as a
 * passcode, and the client gives up after refused logins.
 */
export function withTokenCheck(getToken: TokenRenewalPorts['getToken']): TokenRenewalPorts['getToken'] {
  let expectsJwt = false;
  const check = (token: string): string => {
    if (readClaims(token).exp !== undefined) expectsJwt = true;
    else if (expectsJwt && typeof token === 'string') throw new Error('it returned a text that is not a token');
    return token;
  };
  return () => Promise.resolve(getToken()).then(check);
}

function readClaims(token: string): { readonly exp?: number; readonly iat?: number } {
  try {
    return Object(JSON.parse(atob(token.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/')))) as object;
  } catch {
    return {};
  }
}
