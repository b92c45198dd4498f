import { RawClient } from '@lockstep/test/harness';

import type { Measured } from '../harness/processes.ts';
import type { Dialect } from './scenario.ts';

/**
 * Creates the queue with a single client. If several clients name a new quorum queue at the same time, RabbitMQ answers
 * some of them with an ERROR. Does nothing for brokers that do not need this. `headers`: the header lines of a
 * SUBSCRIBE.
 */
export async function makeQueue({ nodes }: Measured, dialect: Dialect, headers: string): Promise<void> {
  if (dialect.makesQueuesFirst !== true) return;
  const client = await RawClient.open(nodes[0]!.stompPort);
  client.say(`CONNECT\naccept-version:1.2\n${dialect.connect}\n\0`);
  await client.frame('CONNECTED');
  client.say(`SUBSCRIBE\nid:0\nack:auto\nreceipt:made\n${headers}\n\0`);
  await client.receipt('made');
  client.say('UNSUBSCRIBE\nid:0\nreceipt:left\n\n\0');
  await client.receipt('left');
  client.drop();
}
