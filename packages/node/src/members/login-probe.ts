import type { Clock, Network, NodeId } from '@lockstep/kernel';
import { openNodeConnection, parseBrokerUri, StompClientError } from '@lockstep/client/connection';

const timeoutMs = 1000;
/** How long a result is reused. Configurations rarely change, and each probe adds a line to the other node's log. */
const validMs = 60_000;

export interface LoginProbePorts {
  readonly clock: Clock;
  readonly network: Pick<Network, 'connect'>;
  /** The member's listeners, in the format of `listenerUris`; null: unknown. */
  readonly listenersOf: (member: NodeId) => string | null;
}

interface Result {
  readonly asksForLogin: boolean | null;
  readonly atMs: number;
}

/**
 * Connects to another member as a client, to find out whether it requires a login. Used for members whose version can't
 * answer this question.
 */
export class LoginProbe {
  readonly #ports: LoginProbePorts;
  readonly #results = new Map<NodeId, Result>();

  constructor(ports: LoginProbePorts) {
    this.#ports = ports;
  }

  /** Null: the member has no listener for plain TCP, or it does not answer. Never rejects. */
  async asksForLogin(member: NodeId): Promise<boolean | null> {
    const now = this.#ports.clock.monotonicMs();
    const known = this.#results.get(member);
    if (known !== undefined && now - known.atMs < validMs) return known.asksForLogin;
    const listeners = (this.#ports.listenersOf(member) ?? '').split(',');
    const uri = listeners.find((one) => one.startsWith('tcp://'));
    if (uri === undefined) return null;
    const asksForLogin = await this.#connect(uri);
    this.#results.set(member, { asksForLogin, atMs: now });
    return asksForLogin;
  }

  async #connect(uri: string): Promise<boolean | null> {
    const { network, clock } = this.#ports;
    const [broker] = parseBrokerUri(uri).brokers;
    if (broker === undefined) return null;
    const options = { network, clock, login: null, passcode: null, heartBeatMs: 0, connectTimeoutMs: timeoutMs };
    try {
      const connection = await openNodeConnection(broker, options);
      connection.destroy();
      return false;
    } catch (error) {
      if (!(error instanceof StompClientError)) throw error;
      return error.errorCode === 'login-required' ? true : null;
    }
  }
}
