import t from 'tap';

import { LogDamageError } from '../../../src/driver/loop/log-damage.ts';
import { Cluster } from '../cluster.ts';

/*
 * Damage that a running leader finds when it reads its log for a follower.
 */

const settings = { segmentBytes: 64 * 1024, tailBytesMax: 200, cacheBytes: 1 };

async function commitMany(cluster: Cluster, from: number, to: number): Promise<void> {
  for (let at = from; at < to; at += 1) {
    if ((await cluster.commit(`keep ${at}.`)) === null) throw new Error(`not committed:\n${cluster.logText()}`);
  }
}

/** Flips a bit of this command in the log of a member. */
function damageCommand(cluster: Cluster, name: string, text: string): void {
  const { device } = cluster.world.host(name);
  for (const segment of device.list('journal')) {
    const at = Buffer.from(device.contentOf(`journal/${segment}`)).indexOf(text);
    if (at !== -1) device.rot(`journal/${segment}`, at);
  }
}

t.test(
  'a leader that finds damage below its snapshot sends the snapshot to the follower and keeps running',
  async (t) => {
    const cluster = new Cluster('damage met below', { settings: { ...settings, snapshotBytes: 4000 } }).startAll();
    const leader = await cluster.untilLed();
    await commitMany(cluster, 0, 20);
    const behind = cluster.names.find((name) => name !== leader)!;
    await cluster.until(() => cluster.texts(behind).length === 20);
    cluster.kill(behind);
    const { device } = cluster.world.host(leader);
    let count = 20;
    const taken = (): boolean => device.list('snapshot').some((name) => name.endsWith('.snap'));
    for (; !taken(); count += 5) await commitMany(cluster, count, count + 5);
    damageCommand(cluster, leader, 'keep 30.');
    const member = cluster.start(behind);
    t.ok(await cluster.until(() => cluster.texts(behind).length === count), cluster.logText());
    t.same(cluster.texts(behind), cluster.texts(leader));
    t.equal(member.machine.restores, 1);
    t.equal(cluster.member(leader).failure, null);
    t.equal(cluster.leader, leader);
    const reports = cluster
      .member(leader)
      .lines.filter((line) => line.includes('which needs the entry, the snapshot instead'));
    t.equal(reports.length, 1);
    t.match(
      reports[0],
      /journal\/\S+\.log is damaged at byte \d+ \(entry \d+ of the log\): a record's checksum does not match its bytes; sending node/,
    );
    // The record is live, so the leader fetches a copy.
    t.ok(
      await cluster.until(() =>
        cluster.member(leader).lines.some((line) => /, damaged at byte \d+, is repaired/.test(line)),
      ),
    );
  },
);

t.test('a leader that finds damage above its snapshot stops, and recovers after a restart', async (t) => {
  const cluster = new Cluster('damage met above', { settings }).startAll();
  const leader = await cluster.untilLed();
  await commitMany(cluster, 0, 20);
  const [behind = '', other = ''] = cluster.names.filter((name) => name !== leader);
  await cluster.until(() => cluster.texts(behind).length === 20);
  cluster.kill(behind);
  await commitMany(cluster, 20, 60);
  await cluster.until(() => cluster.texts(other).length === 60);
  damageCommand(cluster, leader, 'keep 40.');
  cluster.start(behind);
  const member = cluster.member(leader);
  t.ok(await cluster.until(() => member.failure !== null), cluster.logText());
  t.ok(member.failure instanceof LogDamageError);
  t.match(
    member.failure?.message,
    /^journal\/\S+\.log is damaged at byte \d+: .*\. After a restart, this node fetches the lost data from the other members/,
  );
  cluster.kill(leader);
  await cluster.until(() => cluster.leader !== null && cluster.leader !== leader);
  await commitMany(cluster, 60, 65);
  const again = cluster.start(leader);
  const whole = (name: string): boolean => cluster.texts(name).length === 65;
  t.ok(await cluster.until(() => cluster.names.every(whole)), cluster.logText());
  t.ok(await cluster.until(() => again.log?.status.raft?.standing === 'voter'));
  for (const name of cluster.names) t.same(cluster.texts(name), cluster.texts(other), name);
});
