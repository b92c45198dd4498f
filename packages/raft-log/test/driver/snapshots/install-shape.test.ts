import t from 'tap';

import { defaultSettings } from '../../../src/driver/replicated-log-options.ts';
import { Snapshots } from '../../../src/driver/snapshots/snapshots.ts';
import { configurationOf } from '../../../src/node/index.ts';
import type { RaftNode } from '../../../src/node/index.ts';
import { contextWith, runCallbacks, StepClock } from '../records/fakes.ts';

t.test('a witness reports the installation of a shape until the shape is on disk', async (t) => {
  let done = (): void => {};
  const context = contextWith({
    clock: new StepClock(),
    options: { witness: true },
    settings: defaultSettings,
    levels: { max: 2 },
    diskLimits: {},
    members: { peers: new Map(), stateHolders: [], witnesses: [] },
    storage: {
      identity: null,
      recovered: { configurations: [], lastIndex: 0 },
      setLogRetention: () => {},
      snapshots: { create: async (index: number) => ({ index }) },
      installSnapshot: () => new Promise<void>((resolve) => (done = resolve)),
    },
  });
  const snapshots = new Snapshots(context, {} as RaftNode, { pause() {} });
  const configuration = { index: 0, configuration: configurationOf([]) };
  const installed = snapshots.install({ index: 7, term: 1, configuration }, null);
  await runCallbacks();
  t.same([snapshots.isInstallingShape, context.appliedIndex], [true, 0], 'the disk is still writing the shape');
  done();
  await installed;
  t.same([snapshots.isInstallingShape, context.appliedIndex], [false, 7]);
});
