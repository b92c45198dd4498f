import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { DiskError } from '@lockstep/kernel';
import { fileErrorText } from '@lockstep/platform/program';
import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from '../lockstep.ts';
import { copyOf, makeSnapshot } from './data.ts';

const single = await makeSnapshot(t.testdir({}));

t.test('commands name a file or directory that has the name of another kind of data', async (t) => {
  for (const directory of ['records', 'journal', 'snapshot']) {
    const data = copyOf(single);
    const path = join(data, directory);
    rmSync(path, { recursive: true });
    writeFileSync(path, 'notes');
    const reason = `${path} is a file, but must be a directory: move it away`;
    await checkRefusal(t, data, reason);
    t.match(await lockstep(['recover', data, '--sole-member']), { code: 1, stderr: reason });
  }
  for (const file of ['owner.json', 'identity.json', 'hard-state', 'records/0000000000000001-00000001.log']) {
    const data = copyOf(single);
    const path = join(data, file);
    rmSync(path, { force: true });
    mkdirSync(path);
    await checkRefusal(t, data, `${path} is a directory, but must be a file: move it away`);
  }
});

async function checkRefusal(t: Test, data: string, reason: string): Promise<void> {
  const expected = { code: 1, stderr: reason };
  t.match(await lockstep(['export', data, `${data}.jsonl`, '--partial']), expected);
  t.match(await lockstep(['repair', data, '--yes']), expected);
  t.match(await lockstep(['start', '--data', data, '--stomp', '0']), expected);
}

t.test('errors of the file system name the path and a remedy', (t) => {
  for (const [code, expected] of [
    [
      'EACCES',
      'this user has no permission for /data/journal: use the user that runs the node, or give it the files with `chown -R`',
    ],
    ['EROFS', '/data/journal cannot be written: its file system is read-only; mount it for writing'],
    ['ENOSPC', '/data/journal cannot be written: its disk or quota is full; free some space'],
    ['EIO', '/data/journal cannot be read or written: its disk reports an error; see the kernel log'],
  ] as const) {
    t.equal(fileErrorText(new DiskError(code, 'open', 'journal'), '/data'), expected);
    const error = Object.assign(new Error(code), { code, syscall: 'open', path: '/data/journal' });
    t.equal(fileErrorText(error), expected);
  }
  t.equal(fileErrorText(new Error('EACCES')), null);
  t.end();
});
