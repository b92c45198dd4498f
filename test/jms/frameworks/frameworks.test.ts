/** A pool, a JmsTemplate with a connection for each message, and Camel's routes run transactions and requests. */
import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { until } from '../../harness/until.ts';
import { depthAt } from '../jms-cluster.ts';
import { countHeld, findLeftovers, startCountedCluster } from './leftovers.ts';
import { startFrameworks, Traffic } from './traffic.ts';

t.setTimeout(0);
const java = startFrameworks(t);
const cluster = await startCountedCluster();
t.teardown(async () => cluster.stop(!t.passing()));

/** At least one job among these fails at its first attempt. */
const rounds = isShortRun ? 10 : 50;

async function checkAndStop(t: Test, all: readonly Traffic[]): Promise<void> {
  const checkOne = async (traffic: Traffic): Promise<void> => {
    const { jobs, results } = await traffic.takeResults();
    t.strictSame(results, jobs, `${traffic.name}: each job has one result`);
    t.strictSame(traffic.unanswered, [], `${traffic.name}: each request has its reply`);
    await traffic.stop();
  };
  await Promise.all(all.map(checkOne));
}

await t.test('clients and servers at different nodes', async (t) => {
  const all = await Traffic.startAll(java, cluster);
  const play = async (traffic: Traffic): Promise<void> => {
    while (traffic.rounds < rounds) await traffic.playRound();
  };
  await Promise.all(all.map(play));
  const logs = cluster.nodes.map((node) => cluster.log(node)).join('');
  t.notMatch(logs, /is not a temporary destination/, "the pool's second deletion of a queue is no refusal");
  // Each count takes seconds of CPU time.
  if (!isShortRun)
    t.hasProps(await countHeld(cluster), ['connections', 'queues', 'declarations', 'Consumer'], 'the count sees them');
  await checkAndStop(t, all);
  t.strictSame(await findLeftovers(cluster), {}, 'nothing is left in the broker');
});

await t.test("the servers' node, which is the master, and then the clients' node are killed", async (t) => {
  const { client, server } = await Traffic.firstNodesOf(cluster);
  const all = await Traffic.startAll(java, cluster);
  let isPlaying = true;
  // A JmsTemplate deletes a temporary queue after each request. If the node dies just then, the client waits for ever.
  const play = async (): Promise<void> => {
    while (isPlaying) await Promise.all(all.map(async (traffic) => traffic.playRound(traffic.name === 'camel')));
    await Promise.all(all.map(async (traffic) => traffic.playRound()));
  };
  const progress = async (): Promise<void> => {
    const goals = all.map((traffic) => traffic.rounds + rounds);
    await until('the applications to go on', () => all.every((traffic, i) => traffic.rounds >= goals[i]!));
  };
  const kill = async (): Promise<void> => {
    await progress();
    for (const victim of [server, client]) {
      await cluster.kill(victim);
      await progress();
      cluster.revive(victim);
      await cluster.connected();
    }
  };
  await Promise.all([play(), kill().finally(() => (isPlaying = false))]);
  await checkAndStop(t, all);
  // This ends any connection that a framework has failed to close after a fail-over.
  await java.kill();
  t.equal(await depthAt(cluster, 'ActiveMQ.DLQ'), 0, 'no dead letter');
  t.strictSame(await findLeftovers(cluster), {}, 'nothing is left in the broker');
});
