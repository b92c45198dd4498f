import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import type { RestartableServer } from '../compatibility/index.ts';
import type { ProcessCluster, ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { bridgedTo, Collector, remoteClient, linkOf } from './bridged-broker.ts';

/** The number of messages that `sendAll` sends. */
export const count: number = isShortRun ? 400 : 1000;
/** The bodies of the sent messages. */
const numbers = Array.from({ length: count }, (_, i) => String(i));
/** Headers that a bridge must forward. */
const told = ['correlation-id:c 1', 'colour:r\\cd', 'type:order', 'content-type:text/plain', 'priority:7'];

/** Sends `count` numbered messages. Resolves when all are confirmed. */
export async function sendAll(client: RawClient, destination: string): Promise<void> {
  for (const body of numbers) {
    client.say(`SEND\ndestination:${destination}\npersistent:true\n${told.join('\n')}\nreceipt:${body}\n\n${body}\0`);
  }
  await until('all receipts', () => client.count('RECEIPT') >= count);
}

/** Returns the messages that no collector has received. */
export function findMissing(collectors: readonly Collector[]): readonly string[] {
  const received = new Set(collectors.flatMap(({ bodies }) => bodies));
  return numbers.filter((body) => !received.has(body));
}

/** Checks that only the sent messages have arrived. After a lost connection, some may do so more than once. */
function checkNoOthers(t: Test, ...sides: readonly (readonly Collector[])[]): void {
  for (const collectors of sides) {
    const received = collectors.flatMap(({ bodies }) => bodies);
    const different = new Set(received).size;
    t.equal(different, count, `no other messages; ${received.length - different} repeated`);
  }
}

/** Connects to a node other than `but`. */
export async function localClient(cluster: ProcessCluster, but: ProcessNode | null = null): Promise<RawClient> {
  return RawClient.connected(cluster.nodes.find((node) => node !== but)!.stompPort);
}

/** Connects to the remote broker until the test ends. */
export async function client(t: Test, remote: RestartableServer): Promise<RawClient> {
  const connected = await remoteClient(remote);
  t.teardown(() => connected.drop());
  return connected;
}

/** Defines the tests for duplex links that apply to every other broker. */
export function testLinksWith(remote: RestartableServer): void {
  t.test('queue messages pass in both directions, unchanged and in order', async (t) => {
    const local = await bridgedTo(remote, ['/queue/out', '/queue/in', '/queue/returned']);
    t.teardown(async () => local.stop(!t.passing()));
    const there = await Collector.of(await client(t, remote), '/queue/out');
    const here = await Collector.of(await localClient(local), '/queue/in');
    const localSender = await localClient(local);
    const remoteSender = await client(t, remote);
    await Promise.all([sendAll(localSender, '/queue/out'), sendAll(remoteSender, '/queue/in')]);
    for (const { collector, where } of [
      { collector: there, where: 'there' },
      { collector: here, where: 'here' },
    ]) {
      await until(`all messages ${where}`, () => collector.messages.length >= count);
      t.same(collector.bodies, numbers, `${where}: each message arrives once, and in order`);
      const changed = collector.messages.filter(({ lines }) => told.some((line) => !lines.includes(line)));
      t.same(changed, [], `${where}: the headers are unchanged`);
    }
    await until('the link to have all receipts', async () => (await linkOf(local))?.bound === 0);
    t.match(await linkOf(local), { state: 'open', handedOver: count, taken: count });

    const failing = await client(t, remote);
    failing.say('SUBSCRIBE\nid:1\ndestination:/queue/returned\nack:client-individual\nreceipt:open\n\n\0');
    await failing.receipt('open');
    failing.say('SEND\ndestination:/queue/returned\n\njob\0');
    await failing.frame('MESSAGE');
    const successor = await Collector.of(await localClient(local), '/queue/returned');
    failing.drop();
    await until('the returned message', () => successor.messages.length > 0);
    t.equal(successor.messages[0]!.headers['redelivered'], 'true', 'a message that a consumer has had there is marked');
  });

  t.test('SIGKILL of the local master loses no message', async (t) => {
    const local = await bridgedTo(remote, ['/queue/out', '/queue/in'], 3);
    t.teardown(async () => local.stop(!t.passing()));
    const master = await local.settled();
    const there = await Collector.of(await client(t, remote), '/queue/out');
    await sendAll(await client(t, remote), '/queue/in');
    const here = await Collector.of(await localClient(local, master), '/queue/in');
    const sending = sendAll(await localClient(local, master), '/queue/out');
    await until('the first messages on both sides', () => here.messages.length > 0 && there.messages.length > 0);
    await local.kill(master);
    await sending;
    await until('all messages here', () => findMissing([here]).length === 0);
    await until('all messages there', () => findMissing([there]).length === 0);
    checkNoOthers(t, [here], [there]);
  });

  t.test('SIGKILL of the remote broker loses no message', async (t) => {
    const local = await bridgedTo(remote, ['/queue/out', '/queue/in']);
    t.teardown(async () => local.stop(!t.passing()));
    await sendAll(await client(t, remote), '/queue/in');
    const before = await Collector.of(await client(t, remote), '/queue/out');
    const here = await Collector.of(await localClient(local), '/queue/in');
    const sending = sendAll(await localClient(local), '/queue/out');
    await until('the first messages on both sides', () => here.messages.length > 0 && before.messages.length > 0);
    await remote.restart();
    await sending;
    const after = await Collector.of(await client(t, remote), '/queue/out');
    await until('all messages here', () => findMissing([here]).length === 0);
    await until('all messages there', () => findMissing([before, after]).length === 0);
    checkNoOthers(t, [here], [before, after]);
  });

  t.test('topic messages arrive once on both sides, and none returns', async (t) => {
    const local = await bridgedTo(remote, ['/topic/news']);
    t.teardown(async () => local.stop(!t.passing()));
    const [sender, remoteSender] = [await localClient(local), await client(t, remote)];
    const here = await Collector.of(await localClient(local), '/topic/news');
    const there = await Collector.of(await client(t, remote), '/topic/news');
    const send = (client: RawClient, body: string): void => client.say(`SEND\ndestination:/topic/news\n\n${body}\0`);
    // Wait until both brokers know the other's subscriber.
    await until('the remote subscriber to be known', () => send(sender, 'probe') ?? there.messages.length > 0);
    await until('the local subscriber to be known', () => {
      send(remoteSender, 'remote probe');
      return here.bodies.includes('remote probe');
    });
    for (const body of numbers) send(Number(body) % 2 === 0 ? sender : remoteSender, body);
    const numbersIn = (collector: Collector): readonly string[] => collector.bodies.filter((body) => /^\d/.test(body));
    await until('all messages here', () => numbersIn(here).length >= count);
    await until('all messages there', () => numbersIn(there).length >= count);
    // Returned messages would arrive before these.
    for (const client of [sender, remoteSender]) send(client, 'last');
    const isComplete = ({ bodies }: Collector): boolean => bodies.filter((body) => body === 'last').length >= 2;
    await until('the last messages', () => isComplete(here) && isComplete(there));
    t.equal(numbersIn(here).length, count);
    t.equal(numbersIn(there).length, count);
  });
}
