/** A backup of today's version is edited to look like one of a later version. */
import { createHash } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { supportedLevels } from '@lockstep/raft-log';
import t from 'tap';

import { lockstep } from '../harness/program-runs.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';

t.setTimeout(0);

const cluster = await ProcessCluster.start({ nodes: 1, age: null });
t.teardown(() => cluster.stop(!t.passing()));
const node = cluster.nodes[0]!;
const admin = ['--admin', `http://127.0.0.1:${node.adminPort}`];
const { stdout } = await lockstep('backup', '-', ...admin);
const [head, ...rest] = stdout
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as object);
const end = rest.pop();

t.test('a backup names its version and its feature level', async (t) => {
  t.has(head, { program: (await cluster.status(node))!.version, level: supportedLevels.max });
});

const later = { ...head, program: '7.1.0' };
const unknownSection = { lockstep: 'log', state: Buffer.of(1, 250).toString('base64') };
const backups = {
  'a higher level': [{ ...later, level: supportedLevels.max + 1 }, ...rest],
  'another file format': [{ ...later, version: 99 }, ...rest],
  'an unknown section in its state': [later, ...rest, unknownSection],
};
for (const [name, lines] of Object.entries(backups))
  t.test(`the error about a backup with ${name} names the version`, async (t) => {
    const [file, data] = [join(cluster.directory, 'later.jsonl'), join(cluster.directory, 'restored')];
    const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
    writeFileSync(
      file,
      `${text}${JSON.stringify({ ...end, sha256: createHash('sha256').update(text).digest('hex') })}\n`,
    );
    // The running broker has all entries of this backup, so a comparison with it does not read the state.
    for (const target of [['--data', data], ...(lines.includes(unknownSection) ? [] : [admin])])
      t.match(await lockstep('restore', file, ...target, '--yes'), { code: 1, stderr: 'Lockstep 7.1.0 wrote it' });
    t.notOk(existsSync(data));
  });
