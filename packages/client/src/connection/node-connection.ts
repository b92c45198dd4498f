import { FrameParser } from '@lockstep/stomp-server/codec';

import { ClientConnection } from './client-connection.ts';
import type { BrokerAddress } from './broker-uri.ts';
import type { ClientConnectionOptions } from './client-connection.ts';

const LIMITS = { headerBytesMax: 1024 * 1024, headersMax: 10_000, bodyBytesMax: 256 * 1024 * 1024 };

/** `ClientConnection.open` for a node, which gets frames that it can store. */
export function openNodeConnection(broker: BrokerAddress, options: ClientConnectionOptions): Promise<ClientConnection> {
  return ClientConnection.open(broker, options, createNodeParser());
}

export function createNodeParser(): FrameParser {
  return new FrameParser(LIMITS);
}
