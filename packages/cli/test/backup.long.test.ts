import { spawnSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import t from 'tap';

import { adminServer } from '@lockstep/admin/server';
import { FakeNode, listenAdmin } from '@lockstep/admin/testing';

import { lockstep } from './lockstep.ts';
import { directoryForNodes, lockstepProgram, REAL, started } from './program.ts';

t.test('an interrupted backup reports the reason and leaves no file', async (t) => {
  const server = adminServer({ subject: () => new FakeNode(), page: new Map() });
  const { port } = await listenAdmin(server);
  t.teardown(() => server.close());
  const file = join(t.testdir(), 'backup');
  const { code, stderr } = await lockstep(['backup', file, '--admin', `127.0.0.1:${port}`]);
  t.match([code, stderr], [1, /backup was not written: the disk hummed\n$/]);
  t.same(readdirSync(dirname(file)), []);
  const output = await lockstep(['backup', '-', '--admin', `127.0.0.1:${port}`]);
  t.match([output.code, output.stderr], [1, /backup on standard output is incomplete: the disk hummed\n$/]);
});

t.test('commands that write a file to standard output write nothing else to it', async (t) => {
  const directory = directoryForNodes(t);
  const ports = ['--stomp', '127.0.0.1:0', '--admin', '127.0.0.1:0'];
  const node = started(['start', '--data', join(directory, 'data'), ...ports]);
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.ended;
  });
  const { stomp, admin } = await node.serving();
  t.match(await lockstep(['send', `tcp://${String(stomp)}`, '/queue/orders', 'one', 'two']), { code: 0 });

  const backup = await lockstepProgram(['backup', '-', '--admin', String(admin)]);
  t.same([backup.code, backup.stderr], [0, '2 messages written to standard output, from node a\n']);
  const file = join(directory, 'backup.jsonl');
  writeFileSync(file, backup.stdout);
  const restored = join(directory, 'restored');
  t.match(await lockstep(['import', restored, file]), { code: 0, stdout: /^2 messages/ });

  const exported = redirected(['export', restored, '-', '--json'], join(directory, 'export.jsonl'));
  t.match(JSON.parse(exported.stderr), { file: '-', messages: 2 });
  const messagesOf = (text: string): readonly string[] =>
    text.split('\n').flatMap((line) => (line.startsWith('{"queue"') ? [line.replace(/,"entry":.*\]/, '')] : []));
  t.same(messagesOf(exported.bytes.toString()), messagesOf(backup.stdout));

  const collected = redirected(['collect', '-', '--seconds', '1', '--admin', String(admin)], join(directory, 'tgz'));
  t.match(collected.stderr, /about node a written to standard output\n$/);
  t.match(gunzipSync(collected.bytes).toString(), /^lockstep-a\/status\.json/);
});

t.test('a running broker imports messages into one queue, and those of a damaged file', async (t) => {
  const directory = directoryForNodes(t);
  const ports = ['--stomp', '127.0.0.1:0', '--admin', '127.0.0.1:0'];
  const node = started(['start', '--data', join(directory, 'data'), ...ports]);
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.ended;
  });
  const ready = await node.serving();
  const uri = `tcp://${String(ready['stomp'])}`;
  const admin = ['--admin', String(ready['admin'])];
  const file = join(directory, 'backup.jsonl');
  t.match(await lockstep(['send', uri, '/queue/a', 'one', 'two']), { code: 0 });
  t.match(await lockstep(['send', uri, '/queue/b', 'three']), { code: 0 });
  t.match(await lockstep(['backup', file, ...admin]), { code: 0 });

  t.match(await lockstep(['import', file, '--queue', 'restored', ...admin]), {
    code: 0,
    stdout: '3 messages imported into /queue/restored\n',
  });
  const browsed = (queue: string): Promise<unknown> => lockstep(['browse', uri, queue]);
  t.match(await browsed('/queue/restored'), { code: 0, stdout: 'one\ntwo\nthree\n' });
  t.match(await browsed('/queue/a'), { code: 0, stdout: 'one\ntwo\n' }, 'the other queues do not change');

  t.match(await lockstep(['purge', 'a', ...admin]), { code: 0 });
  t.match(await lockstep(['import', file, '--only', 'a', ...admin]), {
    code: 0,
    stdout: '2 messages imported into the broker\n',
  });
  t.match(await browsed('/queue/a'), { code: 0, stdout: 'one\ntwo\n' });
  t.match(await browsed('/queue/b'), { code: 0, stdout: 'three\n' }, '`--only` leaves the other queues alone');
  t.match(await lockstep(['import', file, '--only', '/queue/c', ...admin]), {
    code: 1,
    stderr: `lockstep: ${file} has no message of /queue/c: nothing was imported\n`,
  });
  const data = join(directory, 'selected');
  t.match(await lockstep(['import', data, file, '--only', 'b', '--queue', 'c']), {
    code: 0,
    stdout: `1 message imported into /queue/c of ${data}\n`,
  });
  t.match(await lockstep(['import', file, '--only', 'a.*']), { code: 2, stderr: /^lockstep: --only: 'a\.\*'/ });

  const damaged = join(directory, 'damaged.jsonl');
  writeFileSync(damaged, readFileSync(file, 'utf8').replace('"two"', '"tw'));
  const line = `${damaged}, line 3: it is not a JSON object`;
  t.match(await lockstep(['import', damaged, ...admin]), {
    code: 1,
    stderr: `lockstep: ${line}: nothing was imported; \`--partial\` imports the intact messages\n`,
  });
  t.match(await lockstep(['import', damaged, '--partial', ...admin]), {
    code: 0,
    stdout: `${line}\n2 messages imported into the broker\n`,
  });
  t.match(await browsed('/queue/a'), { code: 0, stdout: 'one\ntwo\none\n' });
  t.match(await browsed('/queue/b'), { code: 0, stdout: 'three\nthree\n' });
});

t.test('an import into something else than one queue is refused', async (t) => {
  for (const name of ['', '/topic/a', 'a,b', 'a.*', '/dsub/a', 'é'.repeat(128)]) {
    const stderr = `lockstep: --queue: '${name}': must be one queue, such as orders or /queue/orders, with a name of at most 255 bytes, without options, wildcards or a blank at the end\n`;
    for (const data of [[], ['data']]) {
      t.match(await lockstep(['import', ...data, 'backup.jsonl', '--queue', name]), { code: 2, stderr });
    }
  }
});

/** Runs the program with its standard output redirected to a new file. */
function redirected(args: readonly string[], file: string): { readonly stderr: string; readonly bytes: Buffer } {
  const output = openSync(file, 'w');
  const { stderr } = spawnSync(process.execPath, [REAL, ...args], {
    stdio: ['ignore', output, 'pipe'],
    encoding: 'utf8',
  });
  closeSync(output);
  return { stderr, bytes: readFileSync(file) };
}
