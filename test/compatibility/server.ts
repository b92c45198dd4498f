/** A STOMP server on loopback whose behaviour is observed. */
export interface Server {
  readonly name: 'Lockstep' | 'ActiveMQ' | 'RabbitMQ';
  readonly port: number;
  /** The required `host` of CONNECT. */
  readonly host: string;
  readonly login: string;
  readonly passcode: string;
  /** The time after which a missing answer counts as "nothing". */
  readonly patienceMs: number;
  /**
   * Only for a server that does everything in one order. Sends a marker message on a connection of its own, and
   * resolves when the marker has arrived. The effects of earlier frames come before the marker, so "nothing" needs no
   * waiting time, and `patienceMs` only guards against hanging.
   */
  readonly passMarker?: () => Promise<void>;
}

/** A server that the test has started. */
export interface RunningServer extends Server {
  /** Stops the server, and removes its data. */
  readonly stop: () => Promise<void>;
}

/** PEM files: the server's certificate and key, and the certificate authority of its clients. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

/** A server that can be killed and restarted. */
export interface RestartableServer extends RunningServer {
  /** The port for clients with a certificate, or null if the server has no certificate. */
  readonly tlsPort: number | null;
  /** Kills the server by SIGKILL, and starts it again with its data and the same ports. */
  readonly restart: () => Promise<void>;
}
