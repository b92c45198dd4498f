import t from 'tap';

import { Cluster } from '../cluster.ts';

const segmentBytes = 16 * 1024;
const settings = { segmentBytes, snapshotBytes: segmentBytes, tailBytesMax: 1024 };

// A full disk, a quota that is used up, and a limit on the size of a file.
for (const code of ['ENOSPC', 'EDQUOT', 'EFBIG']) {
  t.test(`${code} during a snapshot or a compaction does not stop the node`, async (t) => {
    const cluster = new Cluster(`no room: ${code}`, { settings }).startAll();
    const leader = await cluster.untilLed();
    const { device } = cluster.member(leader).process.disk;
    const hasLogged = (text: string): boolean => cluster.member(leader).lines.some((line) => line.includes(text));
    const commit = async (text: string, blanks = 0): Promise<number> => (await cluster.commit(text, blanks))!;
    const positions: number[] = [];

    device.fail({ operation: 'write', path: 'snapshot/', code, times: Infinity });
    for (let i = 0; i < 60; i++) positions.push(await commit('keep', 1000));
    t.ok(await cluster.until(() => hasLogged('not enough disk space for a snapshot')));
    device.clearFaults();
    // The node tries to take the next snapshot within this time.
    await cluster.pass(60_000);
    for (let i = 0; i < 60; i++) positions.push(await commit('keep', 1000));
    t.ok(await cluster.until(() => device.list('records').length > 0), 'the next snapshot is taken');

    device.fail({ operation: 'write', path: '.store.tmp', code, times: Infinity });
    for (const [i, position] of positions.entries()) if (i % 8 > 0) await commit(`drop ${position}`, 1000);
    t.ok(await cluster.until(() => hasLogged('not enough disk space to compact the journal')));
    t.equal(cluster.member(leader).failure, null);
    t.equal(cluster.leader, leader);
  });
}
