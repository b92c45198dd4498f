import t from 'tap';

import { underLoad } from '../harness/under-load.ts';

for (const secured of [false, true]) {
  t.test(`repeated SIGKILL of the master loses no message, ${secured ? 'secured' : 'plain'}`, async (t) => {
    await underLoad(
      t,
      async (cluster, progress) => {
        for (let round = 0; round < 3; round++) {
          const master = await cluster.settled();
          await cluster.kill(master);
          await progress(300);
          cluster.revive(master);
          await progress(300);
        }
      },
      { secured },
    );
  });
}

t.test('a master that was suspended for longer than the election timeout confirms no lost message', async (t) => {
  await underLoad(
    t,
    async (cluster, progress) => {
      for (let round = 0; round < 3; round++) {
        const master = await cluster.settled();
        cluster.signal(master, 'SIGSTOP');
        await cluster.master(master);
        await progress(100);
        cluster.signal(master, 'SIGCONT');
        await progress(300);
      }
    },
    { secured: true },
  );
});

t.test('SIGKILL of all nodes at the same time loses no message', async (t) => {
  await underLoad(t, async (cluster, progress) => {
    for (let round = 0; round < 3; round++) {
      await cluster.settled();
      await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
      for (const node of cluster.nodes) cluster.revive(node);
      await progress(300);
    }
  });
});
