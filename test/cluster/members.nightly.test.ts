import { rmSync } from 'node:fs';

import t from 'tap';
import type { Test } from 'tap';

import type { MembersAnswer, NodeStatus } from '@lockstep/node';
import { isShortRun } from '@lockstep/testkit';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { underModestLoad } from './modest-load.ts';

const adminOf = (node: ProcessNode): readonly string[] => ['--admin', `127.0.0.1:${node.adminPort}`];

async function runAt(t: Test, by: ProcessNode, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await lockstep(...args, ...adminOf(by));
  t.equal(code, 0, `${args.join(' ')}: ${stderr}`);
}

async function listMembers(node: ProcessNode): Promise<MembersAnswer | null> {
  const { code, stdout } = await lockstep('members', '--json', ...adminOf(node));
  return code === 0 ? (JSON.parse(stdout) as MembersAnswer) : null;
}

/** Resolves when the members are exactly `ids`, all of them vote, and all are up to date. */
async function waitForMembers(by: ProcessNode, ids: readonly string[]): Promise<void> {
  await until(`the members to be ${ids.join(', ')}`, async () => {
    const found = (await listMembers(by))?.members ?? [];
    const over = found.every(({ role, part, lagEntries }) => {
      const settled = ['voter', 'witness'].includes(part) && role !== 'learner';
      return settled && lagEntries !== null && lagEntries < 1000;
    });
    return over && found.map(({ id }) => id).join() === ids.join();
  });
}

/** Adds the node, and resolves when it votes. Until then, the master may refuse the next change. */
async function addVoter(t: Test, by: ProcessNode, { id, peerPort }: ProcessNode): Promise<void> {
  await runAt(t, by, 'members', 'add', `${id}=127.0.0.1:${peerPort}`);
  await until(`node ${id} to vote`, async () => {
    const member = (await listMembers(by))?.members.find((one) => one.id === id);
    return member?.part === 'voter' && member.role !== 'learner';
  });
}

async function waitUntilReady(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  await until(`node ${node.id} to accept clients`, async () => {
    const response = await fetch(`http://127.0.0.1:${node.adminPort}/readyz`).catch(() => null);
    return response?.ok === true && (await cluster.status(node)) !== null;
  });
}

t.test('adding two nodes and removing the master under load loses no message', async (t) => {
  await underModestLoad(t, async ({ cluster, progress, kill, run }) => {
    const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
    const d = await cluster.join('d');
    const e = await cluster.join('e');
    await addVoter(t, a, d);
    await addVoter(t, b, e);
    await waitForMembers(c, ['a', 'b', 'c', 'd', 'e']);
    await waitUntilReady(cluster, d);
    await waitUntilReady(cluster, e);
    await progress(300);

    const master = await cluster.settled();
    const other = cluster.nodes.find((node) => node !== master)!;
    run.clients.send(100);
    await runAt(t, other, 'members', 'remove', master.id);
    const left = cluster.nodes.filter((node) => node !== master).map(({ id }) => id);
    await waitForMembers(other, left);
    await until('the removed node to report that it is no longer a member', async () => {
      const response = await fetch(`http://127.0.0.1:${master.adminPort}/readyz`);
      return response.status === 503 && /no longer a member of the broker/.test(await response.text());
    });
    const alarms = await until('the removed node to raise an alarm', async () => {
      const response = await fetch(`http://127.0.0.1:${master.adminPort}/api/v1/alarms`);
      const found = (await response.json()) as { code: string; node: string }[];
      const own = found.filter(({ node, code }) => node === master.id && code !== 'event-loop').map(({ code }) => code);
      return own.includes('removed') && own;
    });
    t.same(alarms, ['removed'], 'there is no alarm about a missing majority');
    await kill(master, 'SIGTERM');
    await progress(300);
    // The remaining four nodes tolerate the loss of one.
    const next = await cluster.settled();
    await kill(next);
    await progress(300);
    const last = await cluster.master();
    run.clients.send(100);
    const taken = await lockstep('transfer', ...adminOf(last));
    t.equal(taken.code, 0, taken.stderr);
    await progress(200);
    cluster.revive(next);
  });
});

t.test('replacing a dead node under load loses no message', async (t) => {
  await underModestLoad(t, async ({ cluster, progress, kill }) => {
    const master = await cluster.settled();
    const dead = cluster.nodes.find((node) => node !== master)!;
    await kill(dead);
    rmSync(dead.data, { recursive: true });
    const d = await cluster.join('d');
    await addVoter(t, master, d);
    await runAt(t, master, 'members', 'remove', dead.id);
    await waitForMembers(
      master,
      ['a', 'b', 'c', 'd'].filter((id) => id !== dead.id),
    );
    await progress(300);
    await kill(master);
    await progress(300);
    cluster.revive(master);
  });
});

t.test('a broker with a witness survives the loss of any one node without losing messages', async (t) => {
  await underModestLoad(
    t,
    async ({ cluster, progress, kill, run }) => {
      const witness = cluster.nodes[2]!;
      for (const lost of isShortRun ? ['master', 'witness'] : ['master', 'master', 'witness']) {
        const master = await cluster.connected();
        t.not(master, witness);
        const status = (await cluster.status(witness)) as NodeStatus;
        t.match(status, { role: 'witness', master: master.id });
        for (const node of cluster.nodes) {
          const seen = (await cluster.status(node))?.members.find(({ id }) => id === 'c');
          t.match(seen, { role: 'witness', alive: true }, `the witness in the status of ${node.id}`);
        }
        const victim = lost === 'witness' ? witness : master;
        await kill(victim);
        await progress(300);
        cluster.revive(victim);
        await until('the slave to be up to date', async () => {
          const members = (await listMembers(await cluster.master()))?.members;
          return members?.every(({ alive, lagEntries }) => alive === true && (lagEntries ?? 1e9) < 500) === true;
        });
      }
      await cluster.connected();
      run.clients.send(100);
      await runAt(t, witness, 'transfer');
      await progress(100);
    },
    { flagsOf: async (id) => (id === 'c' ? ['--witness'] : []) },
  );
});

t.test(
  '`lockstep recover` turns the last of three nodes into a single-member broker, which can grow again',
  async (t) => {
    const cluster = await ProcessCluster.start();
    t.teardown(async () => cluster.stop(!t.passing()));
    t.comment(`logs in ${cluster.directory} if this fails`);
    t.equal((await lockstep('send', cluster.failoverUri, '/queue/q', 'one', 'two')).code, 0);
    const master = await cluster.settled();
    const [lost, last] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
    await until('all nodes to have all entries', async () => {
      const statuses = await Promise.all(cluster.nodes.map(async (node) => cluster.status(node)));
      return statuses.every((status) => status?.commitIndex === statuses[0]?.lastIndex);
    });
    const running = await lockstep('recover', last.data, '--sole-member', '--yes');
    t.equal(running.code, 2);
    t.match(running.stderr, /is in use by process \d+/);
    for (const node of cluster.nodes) await cluster.kill(node);

    t.equal((await lockstep('recover', last.data, '--yes')).code, 2, '`lockstep recover` requires --sole-member');
    const asked = await lockstep('recover', last.data, '--sole-member');
    t.equal(asked.code, 1);
    t.match(asked.stdout, new RegExp(`node ${last.id} of broker test, cluster \\w+; its log ends at entry \\d+`));
    t.match(asked.stdout, /lost: changes after entry \d+ that [a-c], [a-c] acknowledged without this node/);
    t.match(
      asked.stderr,
      /was not changed: if the other members are permanently lost, copy the directory, then add `--yes`/,
    );
    const done = await lockstep('recover', last.data, '--sole-member', '--yes');
    t.equal(done.code, 0, done.stderr);
    t.match(done.stdout, /is now the data of the only member of cluster \w+/);

    cluster.revive(last);
    t.equal(await cluster.master(), last);
    // A former member with old data is refused.
    cluster.revive(lost);
    await until('the former member to be refused', async () => {
      const members = (await cluster.status(last))?.members;
      const response = await fetch(`http://127.0.0.1:${lost.adminPort}/readyz`).catch(() => null);
      return members?.length === 1 && response?.status === 503;
    });
    const uri = `tcp://127.0.0.1:${last.stompPort}`;
    t.equal((await lockstep('receive', uri, '/queue/q', '--count', '2')).stdout, 'one\ntwo\n');
    await cluster.kill(lost);
    rmSync(lost.data, { recursive: true });
    cluster.revive(lost);
    await runAt(t, last, 'members', 'add', `${lost.id}=127.0.0.1:${lost.peerPort}`);
    await waitForMembers(last, [lost.id, last.id].sort());
    t.equal((await lockstep('send', uri, '/queue/q', 'three')).code, 0);
  },
);
