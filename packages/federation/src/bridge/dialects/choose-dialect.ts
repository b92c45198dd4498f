import type { ClientConnection } from '@lockstep/client/connection';

import type { BridgeSettings } from '../bridge-settings.ts';
import { activeMq } from './activemq.ts';
import type { Dialect } from './dialect.ts';
import { plainStomp } from './plain-stomp.ts';
import { rabbitMq } from './rabbitmq.ts';

/** A RabbitMQ with `stomp.hide_server_info` names no server, and only the form of its session ids shows what it is. */
const rabbitSession = /^session-[\w-]{22}$/;

/**
 * Recognizes the product by the CONNECTED frame of a connection. With `peer: activemq`, an unknown server counts as an
 * ActiveMQ, except Artemis, which is a different product.
 */
export function chooseDialect(client: ClientConnection, peer: BridgeSettings['peer']): Dialect {
  const server = client.connectedHeader('server');
  if (server.includes('RabbitMQ')) return rabbitMq;
  if (server === '' && rabbitSession.test(client.connectedHeader('session'))) return rabbitMq;
  if (server.startsWith('ActiveMQ/')) return activeMq;
  return peer === 'activemq' && !server.includes('Artemis') ? activeMq : plainStomp;
}
