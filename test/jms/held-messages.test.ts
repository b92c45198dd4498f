/**
 * A message becomes a dead letter only if the application has failed it. A delivery that the application has seen is
 * marked the next time, and no other is counted.
 */
import { rmSync } from 'node:fs';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { until } from '../harness/until.ts';
import { clientVersions, startJava } from './java.ts';
import { describeMessage, JmsClient, nextMessage, nextText, outcomeOfCall, textsBefore } from './jms-client.ts';
import { depthAt, failoverUriOf, openLineTo, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { fillQueue, untilBuffered, Worker } from './worker.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Java } from './java.ts';
import type { JavaMessage, SessionMode } from './jms-api.ts';
import type { JmsConnectOptions, JmsSession } from './jms-client.ts';

t.setTimeout(0);
// The short run spares the wait for the default lease.
const config = isShortRun ? 'cluster: { lease: 4s }' : '{}';
const cluster = await startJmsCluster({ nodes: 3, wired: true, config });
t.teardown(async () => cluster.stop(!t.passing()));
const deadLetters = 'ActiveMQ.DLQ';
const atOnce = { 'redeliveryPolicy.initialRedeliveryDelay': 0, 'redeliveryPolicy.redeliveryDelay': 0 };

/** The sessions of one test, whose connections end with it. */
class Sessions {
  readonly #t: Test;
  readonly #java: Java;

  constructor(t: Test, java: Java) {
    this.#t = t;
    this.#java = java;
  }

  /** The client tries the addresses in this order. */
  async at(uris: readonly string[], mode: SessionMode = 'auto', wishes: JmsConnectOptions = {}): Promise<JmsSession> {
    const client = await JmsClient.connect(this.#java, failoverUriOf(uris), wishes);
    this.#t.teardown(async () => client.close());
    return client.session(mode);
  }

  async atMaster(mode: SessionMode = 'auto', wishes: JmsConnectOptions = {}): Promise<JmsSession> {
    return this.at([openWireUriOf(await cluster.connected())], mode, wishes);
  }
}

async function findSlaves(): Promise<readonly [ProcessNode, ProcessNode]> {
  const master = await cluster.connected();
  return cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
}

async function untilEmpty(queue: string): Promise<void> {
  await until(`${queue} to be empty`, async () => (await depthAt(cluster, queue)) === 0);
}

async function drain(session: JmsSession, queue: string): Promise<readonly string[]> {
  await session.send(queue, 'last');
  const consumer = await session.consumer(queue);
  const texts = await textsBefore('last', consumer);
  await consumer.close();
  return texts;
}

/** `TEXT COUNTER`: the counter is 0 for a first delivery. */
async function textAndCounter({ client }: JmsSession, message: JavaMessage): Promise<string> {
  const { body, headers } = await describeMessage(client.java, message);
  return `${String(body)} ${headers['RedeliveryCounter']}`;
}

/** Checks that the worker has seen each job, and that no job has come a second time without its mark. */
async function checkSeen(t: Test, worker: Worker, jobs: readonly string[]): Promise<void> {
  const seen = await worker.seen();
  t.strictSame(new Set(seen.map((one) => one.replace('*', ''))), new Set(jobs), 'each job has run');
  const unmarkedAgain = seen.filter(
    (one, i) => !one.endsWith('*') && seen.slice(0, i).some((e) => e.replace('*', '') === one),
  );
  t.strictSame(unmarkedAgain, [], 'a repetition is marked');
}

/** Cuts the node off from the others, but not from its clients, until its lease has expired. */
async function outlastLease(node: ProcessNode, sessions: Sessions, meanwhile: () => Promise<unknown>): Promise<void> {
  const [holder, successor] = [await sessions.at([openWireUriOf(node)], 'client'), await sessions.atMaster()];
  await holder.send('lease', 'held');
  await nextMessage(await holder.consumer('lease'));
  for (const { id } of cluster.nodes) {
    cluster.wires!.cut(node.id, id);
    cluster.wires!.cut(id, node.id);
  }
  await meanwhile();
  await nextMessage(await successor.consumer('lease'));
  cluster.wires!.healAll();
}

for (const version of isShortRun ? (['6'] as const) : clientVersions) {
  t.test(`client ${version}`, async (t) => {
    const java = startJava(t, version);
    const name = `client${version.replace('.', '')}`;
    const check = async (title: string, run: (t: Test, sessions: Sessions) => Promise<void>): Promise<void> => {
      await t.test(title, async (t) => {
        const sessions = new Sessions(t, java);
        await run(t, sessions);
        t.strictSame(await drain(await sessions.atMaster(), deadLetters), [], 'no dead letter');
      });
    };

    await check('workers go on when their node has lost its lease', async (t, sessions) => {
      const [node] = await findSlaves();
      const [direct, count] = [await sessions.atMaster(), isShortRun ? 300 : 1500];
      const [relayed, heard, shared] = [`${name}.relayed`, `${name}.heard`, `${name}.shared`];
      const startRelay = async (queue: string, session: JmsSession): Promise<Worker> => {
        const consumer = await session.consumer(queue);
        await untilBuffered(consumer, 200);
        return Worker.relaying(session, consumer, `${queue}.results`);
      };
      const jobs = await fillQueue(direct, relayed, count);
      for (const queue of [heard, shared]) await fillQueue(direct, queue, count);
      const relay = await startRelay(relayed, await sessions.at([openWireUriOf(node)], 'transacted'));
      const loser = await startRelay(shared, await sessions.at([openWireUriOf(node)], 'transacted'));
      const listening = await sessions.at([openWireUriOf(node)]);
      const listener = await Worker.listening(listening, await listening.consumer(heard));
      const winning = await sessions.atMaster('transacted');
      const winner = await Worker.relaying(winning, await winning.consumer(shared), `${shared}.results`);
      await listener.untilBegun(1);
      await outlastLease(node, sessions, async () =>
        Promise.all([relay, loser, winner].map((one) => one.allow()).concat(listener.allow(100))),
      );
      await untilEmpty(relayed);
      await listener.allow();
      for (const queue of [heard, shared]) await untilEmpty(queue);
      t.strictSame(await drain(direct, `${relayed}.results`), jobs, 'each job has one result, in order');
      t.strictSame((await drain(direct, `${shared}.results`)).toSorted(), jobs.toSorted(), 'also beside a successor');
      t.equal((await relay.seen()).length, count, 'the lone worker begins no job twice');
      await checkSeen(t, listener, jobs);
      t.equal((await listener.seen()).length, count, 'nor does the listener');
    });

    await check('jobs whose acknowledgements a frozen node has got come again, marked', async (t, sessions) => {
      const [node, other] = await findSlaves();
      const queue = `${name}.frozen`;
      const jobs = await fillQueue(await sessions.atMaster(), queue, 50);
      const { line, uri } = await openLineTo(node);
      const session = await sessions.at([uri, openWireUriOf(other)]);
      const consumer = await session.consumer(queue);
      await untilBuffered(consumer, jobs.length);
      // The client has noted the ids of its whole buffer, and keeps them although the listener has not had the jobs.
      const worker = await Worker.listening(session, consumer);
      cluster.signal(node, 'SIGSTOP');
      await worker.allow(20);
      await worker.untilBegun(21);
      await line.close();
      await until('the fail-over', async () => session.client.isAt(openWireUriOf(other)));
      await worker.allow();
      await untilEmpty(queue);
      cluster.signal(node, 'SIGCONT');
      await checkSeen(t, worker, jobs);
    });

    await check('closing the connection counts no delivery of an idle consumer', async (t, sessions) => {
      const [idle, busy, direct] = [`${name}.idle`, `${name}.busy`, await sessions.atMaster()];
      const jobs = await fillQueue(direct, idle, isShortRun ? 20 : 500);
      const counters: string[] = [];
      for (let run = 0; run < 8; run++) {
        const session = await sessions.atMaster('client');
        await untilBuffered(await session.consumer(idle), jobs.length);
        if (run === 0) await direct.send(busy, 'seen');
        counters.push(await textAndCounter(session, await nextMessage(await session.consumer(busy))));
        await session.client.close();
      }
      t.strictSame(
        counters,
        Array.from({ length: 8 }, (_, run) => `seen ${run}`),
      );
      const session = await sessions.atMaster('transacted');
      const consumer = await session.consumer(idle);
      for (const job of jobs) t.equal(await textAndCounter(session, await nextMessage(consumer)), `${job} 1`);
    });

    await check('a transaction acknowledges the copy of a message that it has received', async (t, sessions) => {
      const [a, b, direct] = [`${name}.x.a`, `${name}.x.b`, await sessions.atMaster()];
      await direct.send(`${a},${b}`, 'both');
      const session = await sessions.atMaster('transacted');
      const consumer = await session.consumer(`${name}.x.*`);
      for (let i = 0; i < 2; i++) await nextMessage(consumer);
      await session.jms.commit();
      t.strictSame([await depthAt(cluster, a), await depthAt(cluster, b)], [0, 0]);
      await consumer.close();

      await direct.send(`${a},${b}`, 'second only');
      const choosy = await sessions.atMaster('individual');
      const both = await choosy.consumer(`${name}.x.*`);
      const [first, second] = [await nextMessage(both), await nextMessage(both)];
      await second.acknowledge();
      const { headers } = await describeMessage(java, first);
      await choosy.client.close();
      const [kept, taken] = headers['JMSDestination']!.endsWith(a) ? [a, b] : [b, a];
      t.strictSame([await depthAt(cluster, kept), await depthAt(cluster, taken)], [1, 0]);
    });

    for (const where of ['the same', 'another']) {
      await check(`a reconnect at ${where} node ends the old connection`, async (t, sessions) => {
        const [node, other] = await findSlaves();
        const queue = `${name}.replaced.${where.at(0)}`;
        const jobs = await fillQueue(await sessions.atMaster(), queue, 30);
        const { line, uri } = await openLineTo(node);
        t.teardown(async () => line.close());
        // Without heart-beats, nothing else would ever end the old connection.
        const uris = [`${uri}?wireFormat.maxInactivityDuration=0`, openWireUriOf(where === 'another' ? other : node)];
        const wishes = { clientId: queue, options: { 'prefetchPolicy.queuePrefetch': 10 } };
        const session = await sessions.at(uris, 'auto', wishes);
        const consumer = await session.consumer(queue);
        await untilBuffered(consumer, 10);
        line.abandon();
        await until('the fail-over', async () => session.client.isAt(uris[1]!));
        await session.send(queue, 'last');
        t.strictSame(await textsBefore('last', consumer), jobs);
        t.strictSame(session.client.heard, []);
      });
    }

    await check('sessions that fail over during their redelivery delays finish their jobs', async (t, sessions) => {
      const [node, other] = await findSlaves();
      const { line, uri } = await openLineTo(node);
      const { client } = await sessions.at([uri, openWireUriOf(other)]);
      const [queues, direct] = [[`${name}.delayed.a`, `${name}.delayed.b`], await sessions.atMaster()];
      for (const queue of queues) {
        await fillQueue(direct, queue, 3);
        const session = await client.session('transacted');
        const consumer = await session.consumer(queue);
        await nextMessage(consumer);
        await session.jms.rollback();
        await (await Worker.relaying(session, consumer, `${queue}.results`)).allow();
      }
      await line.close();
      for (const queue of queues) {
        await untilEmpty(queue);
        t.strictSame(await drain(direct, `${queue}.results`), ['0', '1', '2']);
      }
    });

    await check('a client that allows no redelivery loses no job by a fail-over', async (t, sessions) => {
      const [node, other] = await findSlaves();
      const [queue, direct] = [`${name}.strict`, await sessions.atMaster()];
      const jobs = await fillQueue(direct, queue, 5);
      const options = { ...atOnce, 'redeliveryPolicy.maximumRedeliveries': 0 };
      const session = await sessions.at([node, other].map(openWireUriOf), 'transacted', { options });
      const consumer = await session.consumer(queue);
      await untilBuffered(consumer, jobs.length);
      await cluster.kill(node);
      await until('the fail-over', async () => session.client.isAt(openWireUriOf(other)));
      await session.jms.createTemporaryQueue();
      await (await Worker.relaying(session, consumer, `${queue}.results`)).allow();
      await untilEmpty(queue);
      cluster.revive(node);
      t.strictSame((await drain(direct, `${queue}.results`)).toSorted(), jobs);
    });

    await check(
      "a dead letter has the listener's exception, and is marked once it has been seen",
      async (t, sessions) => {
        const [queue, session] = [`${name}.failing`, await sessions.atMaster('auto', { options: atOnce })];
        await fillQueue(session, queue, 1);
        await (await Worker.listening(session, await session.consumer(queue), '0', 7)).allow();
        const reader = await sessions.atMaster('transacted', {
          options: { 'redeliveryPolicy.maximumRedeliveries': 1 },
        });
        const counters: string[] = [];
        for (let run = 0; run < 3; run++) {
          const consumer = await reader.consumer(deadLetters);
          const letter = await nextMessage(consumer);
          counters.push(await textAndCounter(reader, letter));
          const cause = (await describeMessage(java, letter)).properties['dlqDeliveryFailureCause'];
          t.match(JSON.stringify(cause), 'IllegalArgumentException: the job 0 has no customer');
          if (run < 2) await outcomeOfCall(reader.jms.rollback());
          else await reader.jms.commit();
          await consumer.close();
        }
        t.strictSame(counters, ['0 0', '0 1', '0 1']);
      },
    );

    await t.test('a broker that starts with an empty disk delivers its new messages', async (t) => {
      const single = await startJmsCluster({ nodes: 1 });
      t.teardown(async () => single.stop(!t.passing()));
      const node = single.nodes[0]!;
      const session = await (await JmsClient.connect(java, failoverUriOf([openWireUriOf(node)]))).session();
      const places = ['topic://news', 'queue://jobs'];
      const consumers = [await session.consumer(places[0]!), await session.consumer(places[1]!)];
      for (const round of ['before', 'after']) {
        const texts = Array.from({ length: 20 }, (_, i) => `${round} ${i}`);
        for (const [i, consumer] of consumers.entries()) {
          for (const text of texts) await session.send(places[i]!, text);
          for (const text of texts) t.equal(await nextText(consumer), text);
        }
        if (round === 'after') break;
        await single.kill(node);
        rmSync(node.data, { recursive: true });
        single.revive(node);
      }
      await session.client.close();
    });
  });
}
