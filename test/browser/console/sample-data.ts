import { RawClient } from '../../harness/raw-client.ts';

/** A login as wide as a window. Its first character would reverse the text after it. */
export const longLogin: string = `\u202Eevil${'x'.repeat(235)}`;

/** Wider than a phone. */
export const longName = 'notifications.email.transactional.account_recovery.eu_west';

export function send(destination: string, body: string, headers: readonly string[] = []): string {
  return `SEND\n${[`destination:${destination}`, ...headers].join('\n')}\n\n${body}\0`;
}

/** Creates data for every page of the console at the node with this port. The returned clients stay connected. */
export async function createSampleData(port: number): Promise<readonly RawClient[]> {
  const producer = await RawClient.connected(port);
  const orders = Array.from({ length: 70 }, (_, i) =>
    send('/queue/orders', JSON.stringify({ order: i, shop: 'lyon' }), ['content-type:application/json', 'region:eu']),
  );
  producer.say(orders.join(''));
  producer.say(send('/queue/bytes', 'a\u0001b', ['content-length:3']));
  producer.say(send(`/queue/${longName}`, 'x'));
  producer.say(send('/queue/idle', 'x', ['receipt:sent']));
  await producer.receipt('sent');
  const worker = await RawClient.open(port);
  worker.say(`CONNECT\naccept-version:1.2\nhost:h\nclient-id:desk\nlogin:${longLogin}\n\n\0`);
  worker.say('SUBSCRIBE\nid:1\ndestination:/queue/orders\nack:client-individual\nprefetch-count:5\n\n\0');
  worker.say('SUBSCRIBE\nid:2\ndestination:/topic/prices.>\n\n\0');
  worker.say('SUBSCRIBE\nid:3\ndestination:/topic/news\nactivemq.subscriptionName:reader\nreceipt:all\n\n\0');
  await worker.receipt('all');
  return [producer, worker];
}
