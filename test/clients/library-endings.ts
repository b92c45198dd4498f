/** Runs the ways to stop consuming that the pages of stompjs and stompit show, while messages are in transit. */
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';

import { Client as StompJsClient } from '@stomp/stompjs';
import stompit from 'stompit';
import type { Client as StompitClient } from 'stompit';
import type { Test } from 'tap';
import { WebSocket } from 'ws';

import { NumberedClient, until } from '../harness/index.ts';
import type { ProcessCluster, ProcessNode } from '../harness/index.ts';

const count = 1000;

/** What the code of the pages refers to. */
interface Consumer {
  readonly client: object;
  readonly subscription: object;
  readonly onMessage?: unknown;
}

/** Subscribes with `ack:auto`. */
type Consume = (node: ProcessNode, queue: string, onBody: (body: string, consumer: Consumer) => void) => Promise<void>;

const withStompJs: Consume = async ({ wsPort }, queue, onBody) => {
  const webSocketFactory = (): WebSocket => new WebSocket(`ws://127.0.0.1:${wsPort}`, 'v12.stomp');
  const client = new StompJsClient({ webSocketFactory, heartbeatIncoming: 0, heartbeatOutgoing: 0, reconnectDelay: 0 });
  await new Promise((resolve) => Object.assign(client, { onConnect: resolve }).activate());
  const onMessage = ({ body }: { readonly body: string }): void => onBody(body, { client, subscription, onMessage });
  const subscription = client.subscribe(queue, onMessage);
};

const withStompit: Consume = async ({ stompPort: port }, destination, onBody) => {
  const client = await new Promise<StompitClient>((resolve, reject) => {
    stompit.connect({ host: '127.0.0.1', port }, (error, opened) => (error ? reject(error) : resolve(opened)));
  });
  client.subscribe({ destination }, (error, message, subscription) => {
    if (error === null) message.readString('utf-8', (_failure, body) => onBody(body!, { client, subscription }));
  });
};

const libraries = [
  ['stompjs', withStompJs, 'await client.deactivate();'],
  ['stompit', withStompit, 'await new Promise((resolve) => client.disconnect(resolve));'],
] as const;

export async function testEndings(t: Test, cluster: ProcessCluster): Promise<void> {
  const node = cluster.nodes[0]!;
  const producer = await NumberedClient.open(cluster, node, 'stream');
  t.teardown(() => void producer.socket.destroy());
  let queues = 0;
  /** Runs the code at the first message. Returns the number of messages that were handled, or are still in the queue. */
  const countAfter = async (consume: Consume, code: string): Promise<number> => {
    const queue = `/queue/ending-${++queues}`;
    const source = `return async ({ client, subscription, onMessage }) => {${code}};`;
    const stop = (compileFunction(source) as () => (consumer: Consumer) => Promise<void>)();
    await producer.produce(queue, count, 10);
    let handled = 0;
    const stops: Promise<void>[] = [];
    await consume(node, queue, (_body, consumer) => {
      if (handled++ === 0) stops.push(stop(consumer));
    });
    await until('a message', () => stops.length > 0);
    await stops[0];
    return handled + (await producer.drain(queue)).length;
  };
  for (const [name, consume, disconnect] of libraries) {
    const page = readFileSync(new URL(`../../docs/clients/${name}.md`, import.meta.url), 'utf8');
    const [, shown] = /## Stop consuming\n[^]*?```js\n([^]*?)```/.exec(page)!;
    t.equal(await countAfter(consume, shown + disconnect), count, `${name}: the code of the page loses nothing`);
    t.equal(await countAfter(consume, disconnect), count, `${name}: a disconnect loses nothing`);
    t.ok(
      (await countAfter(consume, `subscription.unsubscribe(); ${disconnect}`)) < count,
      `${name}: the warning holds`,
    );
  }
}
