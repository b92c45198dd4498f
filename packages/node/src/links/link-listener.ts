import type { Connection, Logger, NodeId, ConnectionHandlers } from '@lockstep/kernel';
import type { IncomingLink } from '@lockstep/stomp-server';

export interface LinkListenerPorts {
  readonly logger: Logger;
  readonly isMaster: () => boolean;
  /** The master as this node knows it; null: none. */
  readonly master: () => NodeId | null;
  /** Opens a connection to the master's links. Rejects if that node is not the master or can't be reached. */
  readonly dial: (master: NodeId) => Promise<Connection>;
  /** Accepts the connection as the master. */
  readonly accept: (connection: Connection) => void;
}

/**
 * Accepts links that other brokers open. They may connect to any node; a slave relays their connections to the master.
 */
export class LinkListener {
  readonly #ports: LinkListenerPorts;
  readonly #links = new Set<IncomingLink>();

  constructor(ports: LinkListenerPorts) {
    this.#ports = ports;
  }

  accept(incoming: IncomingLink): void {
    const { isMaster, accept } = this.#ports;
    this.#links.add(incoming);
    incoming.onClosed = () => this.#links.delete(incoming);
    if (isMaster()) accept(incoming.connection);
    else void this.#relayToMaster(incoming);
  }

  /** Disconnects links whose users have lost the permission to act as a link. */
  recheckAccess(): void {
    for (const incoming of this.#links) {
      if (incoming.access.revoked === null && incoming.access.mayLink) continue;
      this.#links.delete(incoming);
      this.#ports.logger.info(`link ${incoming.link}: disconnected, because its user may no longer act as a link`, {
        link: incoming.link,
      });
      incoming.connection.destroy();
    }
  }

  async #relayToMaster({ link, connection }: IncomingLink): Promise<void> {
    const { master, dial, logger } = this.#ports;
    const masterId = master();
    try {
      if (masterId === null) throw new Error('no master is known');
      relayConnections(connection, await dial(masterId));
    } catch (error) {
      // The other broker will reconnect, perhaps to another node.
      logger.info(`link ${link}: can't reach the master`, { link, reason: (error as Error).message });
      connection.start({ data() {}, drain() {}, end() {}, close() {} });
      connection.destroy();
    }
  }
}

/**
 * Relays bytes in both directions until either connection closes. A slave does so for brokers that connect to it,
 * because the links run on the master.
 */
function relayConnections(incoming: Connection, master: Connection): void {
  const relayTo = (other: Connection, from: Connection): ConnectionHandlers => ({
    data: (chunk) => {
      if (!other.write(chunk)) from.pause();
    },
    // The destination's buffer is empty again, so its source may continue.
    drain: () => other.resume(),
    end: () => other.end(),
    close: () => other.destroy(),
  });
  incoming.start(relayTo(master, incoming));
  master.start(relayTo(incoming, master));
}
