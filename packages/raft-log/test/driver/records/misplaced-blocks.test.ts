import t from 'tap';

import { TransferBench } from '../snapshots/bench.ts';

const blockBytes = 512;

/** Each pair copies the intact block with the second number over the block with the first. */
const damages = {
  'swapped blocks': [
    [1, 3],
    [3, 1],
  ],
  'a misdirected write': [[1, 3]],
} as const;

for (const ending of ['.log', '.store']) {
  for (const [what, copies] of Object.entries(damages)) {
    t.test(
      `after ${what} in a ${ending} file of the record store, a member keeps its vote and all records`,
      async (t) => {
        const bench = await TransferBench.founded(`${what} ${ending}`);
        await bench.fill(100);
        const [victim = ''] = bench.followers;
        // Fetched records are stored in store files. Later entries are in segments, which retire.
        bench.wipe(victim);
        bench.cluster.start(victim);
        await bench.caughtUp(victim);
        await bench.fill(200, 'keep late');
        await bench.caughtUp(victim);
        bench.cluster.kill(victim);

        const { device } = bench.cluster.world.host(victim);
        const path = bench
          .files(victim, 'records')
          .map((name) => `records/${name}`)
          .find((one) => one.endsWith(ending) && device.contentOf(one).length >= 5 * blockBytes)!;
        const intact = device.contentOf(path).slice();
        for (const [to, from] of copies) {
          for (let i = 0; i < blockBytes; i++) {
            const mask = intact[to * blockBytes + i]! ^ intact[from * blockBytes + i]!;
            if (mask !== 0) device.rot(path, to * blockBytes + i, mask);
          }
        }

        bench.cluster.start(victim);
        t.ok(await bench.caughtUp(victim), 'the member catches up');
        t.same(await bench.read(victim), bench.truth(), 'all records are read correctly');
        t.not(
          bench.logged(victim, new RegExp(`${path} is damaged at byte \\d+`)).length,
          0,
          'the log names file and offset',
        );
        t.same(bench.logged(victim, /has no vote|no member has an intact copy/), []);
        t.same(await bench.readBack(victim), bench.truth(), 'all records are on its own disk');
      },
    );
  }
}
