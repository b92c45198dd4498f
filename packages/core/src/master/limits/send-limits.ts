import type { EdgeConnection } from '../nodes/edge-connection.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Tells the nodes how much their clients may send: the window of unconfirmed SENDs. */
export class SendLimits {
  readonly #ports: MasterPorts;
  #windowBytes = 0;
  /** The reason for the current window, for people. */
  #reason = '';

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** How many bytes the unconfirmed SENDs of each node may have. */
  get windowBytes(): number {
    return this.#windowBytes;
  }

  /** Attached nodes are told of changes of the window or its reason. */
  setWindow(bytes: number, reason: string): void {
    if (bytes === this.#windowBytes && reason === this.#reason) return;
    this.#windowBytes = bytes;
    this.#reason = reason;
    this.#ports.connections.sendToAttached({ type: 'window', bytes, reason });
  }

  /** Call it when a node has attached. Sends the node the limits that the `attached` message does not contain. */
  sendTo(connection: EdgeConnection): void {
    if (this.#reason !== '') connection.send({ type: 'window', bytes: this.#windowBytes, reason: this.#reason });
  }
}
