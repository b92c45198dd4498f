import {
  clockCompliance,
  connectionCompliance,
  diskCompliance,
  networkCompliance,
  randomCompliance,
  SimDisk,
  SimRandom,
  SimWorld,
} from '@lockstep/testkit';
import t from 'tap';

const SEEDS = [1, 2, 3];

for (const seed of SEEDS) {
  t.test(`simulated ports comply with the contracts of the kernel with seed ${seed}`, async (t) => {
    t.test('SimDisk complies with the disk port', async (t) => {
      diskCompliance(t, () => {
        const world = new SimWorld(seed);
        return { port: world.host('a').start().disk, run: (work) => world.simulation.run(work) };
      });
    });

    t.test('SimNetwork complies with the network port', async (t) => {
      networkCompliance(t, () => {
        const world = new SimWorld(seed);
        return { port: world.host('a').start().network, host: 'a', run: (work) => world.simulation.run(work) };
      });
    });

    t.test('SimConnection counts only output that has left', async (t) => {
      connectionCompliance(t, () => {
        const world = new SimWorld(seed);
        return { port: world.host('a').start().network, host: 'a', run: (work) => world.simulation.run(work) };
      });
    });

    t.test('SimClock complies with the clock port', async (t) => {
      clockCompliance(t, () => {
        const world = new SimWorld(seed);
        return { port: world.host('a').start().clock, run: (work) => world.simulation.run(work) };
      });
    });

    t.test('SimRandom complies with the random port', async (t) => randomCompliance(t, new SimRandom(seed)));
  });
}

t.test('SimDisk complies with the disk port without a simulation', async (t) => {
  diskCompliance(t, () => ({ port: new SimDisk(), run: (work) => work() }));
});
