/** A program that drives large events in the simulation, and prints the work of each as JSON. Arguments: the groups. */
import assert from 'node:assert/strict';

import { connectFrame, TurnStage } from './turn-stage.ts';
import type { Work } from './turn-stage.ts';
import { startCounting } from './work-counter.ts';

const events: Record<string, Work> = {};
const wholeList = { limit: 2000, after: null, search: '', sort: 'name', descending: false, readsAll: true };

function subscribe(destination: string, more: string = 'ack:client-individual\nprefetch-count:10'): string {
  return `SUBSCRIBE\nid:${destination}\ndestination:${destination}\n${more}\nreceipt:s\n\n\0`;
}

async function manyQueues(): Promise<void> {
  const count = 20_000;
  const stage = await TurnStage.start(3);
  const { master, slave } = stage;
  await stage.fill(count, (i) => `destination:/queue/orders.${i}`);
  const client = await stage.connect(slave);
  events['a pattern matches no queue'] = await stage.measure(async () => {
    await stage.request([client], () => subscribe('/queue/*'));
    await stage.pass(100);
  });
  events['a browser matches all queues'] = await stage.measure(async () => {
    await stage.request([client], () => subscribe('/queue/*.19999', 'browser:true'));
    await stage.until('the message and the end of browsing', () => client.messages.length === 2);
  });
  events['a pattern matches all queues'] = await stage.measure(async () => {
    await stage.request([client], () => subscribe('/queue/orders.*'));
    await stage.pass(1000);
  });
  events['the node of that subscription attaches to a new master'] = await stage.measure(async () => {
    const next = stage.nodes.find((node) => node !== master && node !== slave)!;
    await stage.ask(() => master.transfer(next.status().node));
    await stage.pass(1000);
    assert.equal(stage.master, next);
  });
  events['all subscriptions are listed'] = await stage.measure(async () => {
    const { items } = await stage.ask(() => master.services.clients.all('subscriptions'));
    assert.equal(new Set(items.map(({ destination }) => destination)).size, count);
  });
  events['a subscription to all queues ends'] = await stage.measure(async () => {
    await stage.request([client], () => 'UNSUBSCRIBE\nid:/queue/orders.*\nreceipt:u\n\n\0');
    await stage.pass(100);
  });
  events['all queues are listed'] = await stage.measure(async () => {
    let unused = 0;
    for (let after: string | null = null; unused === 0 || after !== null;) {
      const query: Parameters<typeof master.services.queueAdmin.list>[0] = { ...wholeList, limit: 500, after };
      const { items, next } = await stage.ask(() => stage.master.services.queueAdmin.list(query));
      unused += items.filter(({ consumers, unsettled }) => consumers + unsettled === 0).length;
      after = next;
    }
    assert.equal(unused, count);
  });
  const narrowed = await stage.ask(() =>
    slave.services.queueAdmin.list({ ...wholeList, prefixes: ['/queue/orders.1999'] }),
  );
  assert.equal(narrowed.items.length, 11);
}

async function manyClients(): Promise<void> {
  const count = 4000;
  const stage = await TurnStage.start(1);
  await stage.fill(count, () => 'destination:/queue/work');
  const other = await stage.connect(stage.master);
  const clients = await stage.open(stage.master, count);
  events['all clients send CONNECT'] = await stage.measure(() => stage.request(clients, () => connectFrame));
  events['all clients subscribe'] = await stage.measure(async () => {
    await stage.request(clients, () => subscribe('/queue/work', 'ack:client\nprefetch-count:1'));
    await stage.pass(100);
  });
  assert.ok(clients.every(({ messages }) => messages.length === 1));
  for (const { connection } of clients) connection.destroy();
  events['a client sends while all others leave'] = await stage.measure(async () => {
    const send = 'SEND\ndestination:/topic/other\n';
    await stage.request([other], () => `${`${send}\n\0`.repeat(3)}${send}receipt:r\n\n\0`);
  });
  events['all clients leave'] = await stage.measure(() => stage.pass(100));
  assert.equal(stage.master.status().connections, 2);
}

async function manyMessages(): Promise<void> {
  const count = 40_000;
  const stage = await TurnStage.start(1);
  const { master } = stage;
  const client = await stage.connect(master);
  const dueMs = Math.round(stage.world.host('n1').clock.wallMs()) + 20_000;
  await stage.fill(count, () => `destination:/queue/later\nAMQ_SCHEDULED_TIME:${dueMs}`);
  events['a backup is made'] = await stage.measure(async () => {
    const copied = await stage.ask(async () => {
      let messages = 0;
      for await (const block of (await master.services.backups.begin())!.blocks) ({ messages } = block);
      return messages;
    });
    assert.equal(copied, count + (defaultAge?.survivors ?? 0));
  });
  events['a consumer finds only delayed messages'] = await stage.measure(async () => {
    await stage.request([client], () => subscribe('/queue/later', 'ack:client-individual\nprefetch-count:65000'));
    await stage.pass(1000);
  });
  events['all delayed messages become due'] = await stage.measure(() =>
    stage.until('all messages', () => client.messages.length === count),
  );
  events['a transaction acknowledges one of all messages'] = await stage.measure(async () => {
    const ack = `ACK\nid:${client.messages[count / 2]!}\ntransaction:t\n\n\0`;
    await stage.request([client], () => `BEGIN\ntransaction:t\n\n\0${ack}COMMIT\ntransaction:t\nreceipt:c\n\n\0`);
  });
}

async function manyDeclarations(): Promise<void> {
  const count = 1000;
  const policies = [{ match: '>', retain: 10, retainFor: '1d', deleteIdle: '1d', deleteIdleQueues: true }];
  const stage = await TurnStage.start(1, policies);
  const { master } = stage;
  const client = await stage.connect(master);
  const named = 'auto-delete:false\ndurable:true\nx-expires:86400000\nx-queue-name';
  const frames = Array.from({ length: count }, (_, i) => subscribe(`/topic/other.${i}`, `${named}:${i}`));
  await stage.request([client], () => `${frames.join('').replaceAll('receipt:s\n', '')}DISCONNECT\nreceipt:d\n\n\0`);
  await stage.fill(count, (i) => `destination:/topic/chat.${i}.text`);
  await stage.fill(count, (i) => `destination:/queue/orders.${i}.new\nttl:86400000`);
  const reader = await stage.connect(master);
  const readRoom = async (room: number): Promise<void> => {
    await stage.request([reader], () => subscribe(`/topic/chat.${room}.*`, 'x-stream-offset:offset=1'));
    await stage.until('the message of the room', () => reader.messages.length === room + 1);
  };
  // The first search builds the index.
  await readRoom(0);
  events['a reader subscribes to one of all rooms'] = await stage.measure(() => readRoom(1));
  events['a pattern matches one of all queues'] = await stage.measure(async () => {
    await stage.request([reader], () => subscribe('/queue/orders.7.*'));
    await stage.until('the message of the queue', () => reader.messages.length === 3);
  });
  await stage.pass(20_000);
  events['subscriptions, rooms and queues lie idle'] = await stage.measure(() => stage.pass(20_000));
}

const groups: Readonly<Record<string, () => Promise<void>>> = {
  queues: manyQueues,
  clients: manyClients,
  messages: manyMessages,
  declarations: manyDeclarations,
};

startCounting();
for (const group of process.argv.slice(2)) await groups[group]!();
process.stdout.write(JSON.stringify(events));
