import { silentLogger } from '@lockstep/kernel';
import t from 'tap';

import type { Applier } from '../../../src/driver/loop/applier.ts';
import { SnapshotInstaller } from '../../../src/driver/snapshots/snapshot-installer.ts';
import type { SnapshotReceiver, Storage } from '../../../src/driver/storage-types.ts';
import { configurationOf } from '../../../src/node/index.ts';

t.test('a witness reports the installation of a shape until the shape is on disk', async (t) => {
  const events: string[] = [];
  let done = (): void => {};
  const installer = new SnapshotInstaller({
    log: silentLogger,
    storage: {
      createSnapshot: async (index: number) => ({ index }) as SnapshotReceiver,
      installSnapshot: () => new Promise<void>((resolve) => (done = resolve)),
    } as unknown as Storage,
    applier: {
      pause: () => void events.push('held'),
      resumeAt: (index: number) => void events.push(`resumes at ${index}`),
    } as unknown as Applier,
    isWitness: true,
    input: () => {},
    stopped: () => false,
    installed: (index) => void events.push(`installed ${index}`),
    concluded: () => {},
    failed: (error) => {
      throw error;
    },
  });
  const configuration = { index: 0, configuration: configurationOf([]) };
  const installed = installer.install({ index: 7, term: 1, configuration, shape: true }, null);
  for (let i = 0; i < 10; i++) await Promise.resolve();
  t.ok(installer.isInstallingShape, 'the disk is still writing the shape');
  t.same(events, ['held']);
  done();
  t.equal(await installed, true);
  t.notOk(installer.isInstallingShape);
  t.same(events, ['held', 'resumes at 7', 'installed 7']);
});
