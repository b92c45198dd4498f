/**
 * Builds the whole Dockerfile with Buildah, on a stand-in for its base image. `test/containers` runs the image, but may have
 * no registry for the first stage.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import t from 'tap';

import { chartVersion } from '../deploy/helm.ts';
import { root } from '../package/run-command.ts';
import { ImageStore } from './image-store.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

t.test('the Dockerfile builds the program from the sources', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-buildah-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const store = new ImageStore(folder);
  await store.addNodeImage('26');
  await store.build('lockstep', 'deploy/container/Dockerfile', root);
  t.match(await store.run('lockstep', ['lockstep', '--version']), chartVersion);
});
