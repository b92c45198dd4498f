import { clockCompliance, diskCompliance, networkCompliance, randomCompliance } from '@lockstep/testkit';
import type { Runner } from '@lockstep/testkit';

import { NodeClock } from '../src/node-clock.ts';
import { NodeDisk } from '../src/node-disk.ts';
import { NodeNetwork } from '../src/node-network.ts';
import { NodeRandom } from '../src/node-random.ts';
import t from 'tap';

const run: Runner = (work) => work();

t.test('NodeDisk complies with the disk port', async (t) =>
  diskCompliance(t, (t) => ({ port: new NodeDisk(t.testdir()), run })),
);

t.test('NodeNetwork complies with the network port', async (t) =>
  networkCompliance(t, () => ({ port: new NodeNetwork(), host: '127.0.0.1', run })),
);

t.test('NodeClock complies with the clock port', async (t) =>
  clockCompliance(t, () => ({ port: new NodeClock(), run })),
);

t.test('NodeRandom complies with the random port', async (t) => randomCompliance(t, new NodeRandom()));
