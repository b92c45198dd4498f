import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { loseUnsynced } from './power-loss.ts';

const diskWorker = new URL('disk-worker.ts', import.meta.url).href;

/** A program that writes a synced and an unsynced part, and then waits for SIGKILL. */
const program = (data: string, bytes: number): string => `
  const { NodeDisk } = await import('@lockstep/platform');
  const file = await new NodeDisk(${JSON.stringify(data)}).open('log', 'create');
  await file.writeSynced([Buffer.alloc(${bytes}, 'a')], 0);
  await file.write([Buffer.alloc(${bytes}, 'b')], ${bytes});
  console.log('written');
  setInterval(() => {}, 1000);
`;

for (const [how, bytes] of [
  ['short writes', 100],
  ['long writes', 4 * 1024 * 1024],
] as const) {
  t.test(`a simulated power failure removes only unsynced writes: ${how}`, async (t) => {
    const [data, disk] = [t.testdir({ data: {}, disk: {} })].flatMap((root) => [
      join(root, 'data'),
      join(root, 'disk'),
    ]) as [string, string];
    const args = ['-u', 'NODE_OPTIONS', process.execPath, '--import', diskWorker, '--input-type=module', '-e'];
    const node = spawn('env', [...args, program(data, bytes)], {
      cwd: import.meta.dirname,
      env: { ...process.env, CHAOS_DISK: disk },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const ended = once(node, 'exit');
    await once(node.stdout, 'data');
    node.kill('SIGKILL');
    await ended;
    t.equal(loseUnsynced(data, disk, 0), 1);
    t.ok(readFileSync(join(data, 'log')).equals(Buffer.alloc(bytes, 'a')));
  });
}
