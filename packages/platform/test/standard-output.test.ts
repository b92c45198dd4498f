import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { writeOutputFile } from '../src/program/standard-output.ts';

t.test('two writers of one file do not disturb each other', async (t) => {
  const folder = t.testdir();
  const file = join(folder, 'file');
  await writeOutputFile(file, async (write) => {
    await writeOutputFile(file, (inner) => inner('second'));
    await write('first');
  });
  t.same([readdirSync(folder), readFileSync(file, 'utf8')], [['file'], 'first']);
});

t.test('a signal ends the writer, which leaves no file', async (t) => {
  const folder = t.testdir();
  const script = `
    const { writeOutputFile } = await import('${new URL('../src/program/standard-output.ts', import.meta.url).href}');
    await writeOutputFile('file', async (write) => {
      process.kill(process.pid, 'SIGTERM');
      for (;;) await write('x');
    });`;
  const { signal } = spawnSync(process.execPath, ['--input-type=module', '--eval', script], { cwd: folder });
  t.same([signal, readdirSync(folder)], ['SIGTERM', []]);
});
