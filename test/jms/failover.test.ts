/** Clients with `failover:` work on while nodes are killed. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { until } from '../harness/until.ts';
import { clientVersions, startJava } from './java.ts';
import { JmsClient, nextMessage, nextText, outcomeOfCall, textsBefore } from './jms-client.ts';
import { depthAt, failoverUriOf, openLineTo, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Java } from './java.ts';
import type { JmsSession } from './jms-client.ts';

t.setTimeout(0);
const cluster = await startJmsCluster({ nodes: 3 });
t.teardown(async () => cluster.stop());

/** The client begins at the node `first`. */
function uriFrom(first: ProcessNode, firstUri = openWireUriOf(first)): string {
  return failoverUriOf([firstUri, ...cluster.nodes.filter((node) => node !== first).map(openWireUriOf)]);
}

async function findSlave(): Promise<ProcessNode> {
  const master = await cluster.connected();
  return cluster.nodes.find((node) => node !== master)!;
}

/** Resolves with all texts in the queue. */
async function drain(session: JmsSession, queue: string): Promise<readonly string[]> {
  await session.send(queue, 'last');
  return textsBefore('last', await session.consumer(queue));
}

/** Repeats its step until it is stopped. */
class Loop {
  rounds = 0;
  #isStopped = false;
  readonly #ended: Promise<void>;

  constructor(step: (round: number) => Promise<unknown>) {
    const run = async (): Promise<void> => {
      for (; !this.#isStopped; this.rounds++) await step(this.rounds);
    };
    this.#ended = run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#ended;
  }
}

/** Kills the master, and then the node to which the client is connected. The loops make progress before and after each. */
async function killNodes(client: JmsClient, loops: readonly Loop[]): Promise<void> {
  const progress = async (): Promise<void> => {
    const goals = loops.map(({ rounds }) => rounds + 10);
    await until('the clients to go on', () => loops.every(({ rounds }, i) => rounds >= goals[i]!));
  };
  const findOwnNode = async (): Promise<ProcessNode | null> => {
    for (const node of cluster.nodes) if (await client.isAt(openWireUriOf(node))) return node;
    return null;
  };
  await progress();
  for (const findVictim of [async () => cluster.master(), findOwnNode]) {
    const victim = await until('a node to kill', findVictim);
    await cluster.kill(victim);
    await progress();
    cluster.revive(victim);
    await cluster.connected();
  }
}

async function workThroughKills(java: Java, name: string): Promise<Record<string, readonly string[]>> {
  const [input, output, batches, topic] = [`${name}.in`, `${name}.out`, `${name}.batches`, `topic://${name}`];
  const client = await JmsClient.connect(java, uriFrom(await findSlave()), { clientId: name });
  const [sender, mover, batcher] = [
    await client.session(),
    await client.session('transacted'),
    await client.session('transacted'),
  ];
  const subscriber = await (await client.session()).durable(topic, 'durable');
  const jobs = await mover.consumer(input);
  const [sent, committed]: [string[], string[]] = [[], []];
  const moving = new Loop(async () => {
    const job = await nextMessage(jobs);
    const text = await job.getText();
    if (text !== 'idle') await mover.send(output, text);
    await outcomeOfCall(mover.jms.commit());
  });
  const sending = new Loop(async (round) => {
    await sender.send(`${input},${topic}`, `m${round}`);
    sent.push(`m${round}`);
  });
  const batching = new Loop(async (round) => {
    for (let i = 0; i < 3; i++) await batcher.send(batches, `b${round}`);
    if ((await outcomeOfCall(batcher.jms.commit())) === 'ok') committed.push(`b${round}`);
  });
  await killNodes(client, [sending, moving, batching]);
  await Promise.all([sending.stop(), batching.stop()]);
  await until('all jobs to be moved', async () => (await depthAt(cluster, input)) === 0);
  await Promise.all([moving.stop(), sender.send(input, 'idle')]);
  await sender.send(topic, 'last');
  const published = await textsBefore('last', subscriber);
  const result = {
    sent,
    committed,
    published,
    moved: await drain(sender, output),
    batched: await drain(sender, batches),
  };
  await client.close();
  return result;
}

for (const version of isShortRun ? (['6'] as const) : clientVersions) {
  t.test(`client ${version}`, async (t) => {
    const java = startJava(t, version);
    const name = `client${version.replace('.', '')}`;

    await t.test('a send whose answer is lost with the node is repeated, and stored once', async (t) => {
      const node = await findSlave();
      const { line, uri } = await openLineTo(node);
      t.teardown(async () => line.close());
      const session = await (await JmsClient.connect(java, uriFrom(node, uri))).session();
      line.mute('far');
      const sending = session.send(name, 'once');
      await until('the message to be stored', async () => (await depthAt(cluster, name)) === 1);
      await cluster.kill(node);
      line.cut();
      await sending;
      t.strictSame(await drain(session, name), ['once']);
      cluster.revive(node);
      await session.client.close();
    });

    await t.test('a reply reaches a requester that has moved to another node', async (t) => {
      const node = await findSlave();
      const requester = await (await JmsClient.connect(java, uriFrom(node))).session();
      const responder = await (await JmsClient.connect(java, uriFrom(await cluster.master()))).session();
      const temporary = await requester.jms.createTemporaryQueue();
      const replies = await requester.consumer(temporary);
      await requester.send(`${name}.requests`, 'request', { replyTo: temporary });
      const request = await nextMessage(await responder.consumer(`${name}.requests`));
      await cluster.kill(node);
      await responder.send(await request.getJMSReplyTo(), 'reply');
      t.equal(await nextText(replies), 'reply');
      cluster.revive(node);
      for (const { client } of [requester, responder]) await client.close();
    });

    await t.test('a connection that breaks during the redelivery delay neither loses nor doubles a job', async (t) => {
      const [input, output] = [`${name}.delayed`, `${name}.results`];
      const node = await findSlave();
      const { line, uri } = await openLineTo(node);
      const worker = await (await JmsClient.connect(java, uriFrom(node, uri))).session('transacted');
      const texts = ['a', 'b', 'c'];
      for (const text of texts) await worker.send(input, text);
      await worker.jms.commit();
      const jobs = await worker.consumer(input);
      await nextMessage(jobs);
      await worker.jms.rollback();
      await line.close();
      while ((await depthAt(cluster, input)) > 0) {
        const job = await jobs.receive(100);
        if (job === null) continue;
        await worker.send(output, await job.getText());
        await outcomeOfCall(worker.jms.commit());
      }
      await worker.client.close();
      const reader = await (await JmsClient.connect(java, uriFrom(node))).session();
      t.strictSame((await drain(reader, output)).toSorted(), texts);
      await reader.client.close();
    });

    await t.test("the deaths of the master and of the client's node lose nothing that was confirmed", async (t) => {
      const { sent, committed, published, moved, batched } = await workThroughKills(java, name);
      t.strictSame(moved!.toSorted(), sent!.toSorted(), 'each job has one result');
      t.strictSame([...new Set(published)], sent, 'the durable subscriber gets all messages in order');
      const present = [...new Set(batched)];
      t.strictSame(
        batched,
        present.flatMap((text) => [text, text, text]),
        'a transaction is whole or absent',
      );
      t.strictSame(
        present.filter((text) => committed!.includes(text)),
        committed,
        'each confirmed commit is there',
      );
    });
  });
}
