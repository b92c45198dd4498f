import { renameSync } from 'node:fs';

import type { Alarm } from '@lockstep/node';
import type { Test } from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessClusterOptions, ProcessNode } from '../harness/process-cluster.ts';
import type { Ended } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { frameBytes } from '../harness/receipt-client.ts';
import { adminLogin, clientLogin } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';

/** A broker with TLS on all ports and with users, whose node `c` is a witness, as its operator and clients use it. */
export class SecuredBroker {
  readonly cluster: ProcessCluster;
  #moves = 0;

  private constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
  }

  static async start(t: Test, options: ProcessClusterOptions = {}): Promise<SecuredBroker> {
    const cluster = await ProcessCluster.start({
      secured: true,
      age: null,
      flagsOf: async (id) => (id === 'c' ? ['--witness'] : []),
      ...options,
    });
    t.teardown(() => cluster.stop(!t.passing()));
    const broker = new SecuredBroker(cluster);
    await broker.whole();
    return broker;
  }

  node(id: string): ProcessNode {
    return this.cluster.nodes.find((node) => node.id === id)!;
  }

  async stop(nodes: readonly ProcessNode[] = this.cluster.nodes): Promise<void> {
    await Promise.all(nodes.map((node) => this.cluster.kill(node)));
  }

  revive(nodes: readonly ProcessNode[] = this.cluster.nodes, flags: readonly string[] = []): void {
    for (const node of nodes) this.cluster.revive(node, flags);
  }

  /** Moves the data directories of stopped nodes away. */
  empty(nodes: readonly ProcessNode[] = this.cluster.nodes): void {
    for (const { data } of nodes) renameSync(data, `${data}.${++this.#moves}`);
  }

  at({ adminPort }: ProcessNode, ...args: readonly string[]): Promise<Ended> {
    const admin = `https://${adminLogin}@127.0.0.1:${adminPort}`;
    return lockstep(...args, '--admin', admin, '--ca', this.cluster.secured!.caFile);
  }

  /** Resolves with the master when exactly these nodes vote, and have all entries. */
  whole(nodes: readonly ProcessNode[] = this.cluster.nodes): Promise<ProcessNode> {
    return until('all members to vote', async () => {
      const master = await this.cluster.master();
      const { members = [], lastIndex } = (await this.cluster.status(master)) ?? {};
      const areLevel = members.every(({ role, matchIndex }) => role !== 'learner' && matchIndex === lastIndex);
      return areLevel && members.map(({ id }) => id).join() === nodes.map(({ id }) => id).join() && master;
    });
  }

  /** Resolves with the node's own alarms, as soon as it answers. */
  alarms(node: ProcessNode): Promise<readonly Alarm[]> {
    return until(`the alarms of ${node.id}`, async () => {
      const answer = await this.cluster.ask(node, '/api/v1/alarms').catch(() => null);
      return answer?.ok === true && ((await answer.json()) as readonly Alarm[]).filter((one) => one.node === node.id);
    });
  }

  alarm(node: ProcessNode, code: Alarm['code'], reason: RegExp = /./): Promise<Alarm> {
    return until(`the alarm ${code} of ${node.id}`, async () => {
      const alarms = await this.alarms(node);
      return alarms.find((one) => one.code === code && reason.test(one.reason)) ?? null;
    });
  }

  /** Resolves when the node serves this client. */
  connect({ id, stompPort }: ProcessNode): Promise<RawClient> {
    return until(`node ${id} to serve`, async () => {
      const client = await RawClient.open(stompPort, this.cluster.ca).catch(() => null);
      if (client === null) return null;
      client.say(frameBytes('CONNECT', { 'accept-version': '1.2', host: '/', ...clientLogin }));
      await until('the answer to CONNECT', () => client.ended || client.frames.length > 0);
      if (client.count('CONNECTED') > 0) return client;
      client.drop();
      return null;
    });
  }

  async send(node: ProcessNode, destination: string, body: string): Promise<void> {
    const client = await this.connect(node);
    client.say(frameBytes('SEND', { destination, receipt: 'sent' }, body));
    await client.receipt('sent');
    client.drop();
  }

  /** Sends the message `end`, and consumes all messages up to that one. */
  async drain(node: ProcessNode, destination: string, headers: object = {}): Promise<readonly RawFrame[]> {
    await this.send(node, destination, 'end');
    const client = await this.connect(node);
    client.say(frameBytes('SUBSCRIBE', { id: 0, destination, ack: 'client', ...headers }));
    const last = await client.frameWhere('the last message', ({ body }) => body.toString() === 'end');
    client.say(frameBytes('ACK', { id: last.headers['ack']!, receipt: 'done' }));
    await client.receipt('done');
    client.drop();
    return client.frames.filter(({ command }) => command === 'MESSAGE');
  }
}

/** Returns the bodies, with a star for `redelivered`. */
export function summarize(messages: readonly RawFrame[]): string {
  return messages
    .map(({ body, headers }) => body.toString() + (headers['redelivered'] === 'true' ? '*' : ''))
    .join(' ');
}

/**
 * Of five nodes, `e` is removed while `d` is down, and keeps running. The members then keep their clients through a
 * fail-over, and raise `no-majority` when too few are left.
 */
export async function outliveRemovedNode(t: Test, broker: SecuredBroker): Promise<void> {
  const { cluster } = broker;
  const [a, b, c, d, e] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode, ProcessNode, ProcessNode];
  await until('a to be the master', async () => (await broker.at(a, 'transfer', 'a')).code === 0);
  await broker.stop([d]);
  await until('the removal', async () => (await broker.at(a, 'members', 'remove', 'e')).code === 0);
  await broker.alarm(e, 'removed');
  // The stale member first meets only the removed node.
  await broker.stop([a, b, c]);
  broker.revive([d]);
  await cluster.logged(d, /node e at \S+ refuses this node/);
  t.match((await broker.alarm(d, 'no-majority')).remedy, /^start a, b/);
  broker.revive([a, b, c]);
  const master = await broker.whole([a, b, c, d]);
  await broker.stop([e]);

  const slave = master === d ? a : d;
  const client = await broker.connect(slave);
  await broker.stop([master]);
  client.say(frameBytes('SEND', { destination: '/queue/q', receipt: 'kept' }, 'kept'));
  await client.receipt('kept');
  client.drop();
  await broker.stop([c]);
  await broker.alarm(slave, 'no-majority');
  for (const node of [a, b, c, d]) t.notMatch(cluster.log(node), /this node is no longer a member|"alarm":"removed"/);
  broker.revive([master, c]);
  t.match(summarize(await broker.drain(await broker.whole([a, b, c, d]), '/queue/q')), /^kept\*? end$/);
}
