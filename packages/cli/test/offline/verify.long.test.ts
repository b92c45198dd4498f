import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../lockstep.ts';
import { started } from '../program.ts';
import {
  copyOf,
  damageText,
  fingerprint,
  flip,
  makeData,
  report,
  segmentsOf,
  expectedMessages,
  exportedMessages,
} from './data.ts';

const made = await makeData(t);

t.test('verify, export and repair read an intact directory without changing it', async (t) => {
  const before = fingerprint(made.data);
  const { code, stdout } = await lockstep(['verify', made.data]);
  t.equal(code, 0);
  t.match(stdout, /381 live messages in 2 queues; no damage\n$/);
  t.match(await report(made.data), {
    ok: true,
    broker: 'lockstep',
    node: 'a',
    members: ['a'],
    messages: 381,
    damages: { length: 0 },
  });
  t.same(await exportedMessages(t, made.data), expectedMessages(made));
  t.match((await lockstep(['repair', made.data, '--yes'])).stdout, 'nothing to repair');
  t.same(fingerprint(made.data), before);
});

t.test('a directory that is in use or is not a data directory is refused', async (t) => {
  const data = copyOf(made);
  const node = started(['start', '--data', data, '--stomp', '0']);
  await node.line('ready');
  const file = join(t.testdir({}), 'x.jsonl');
  await lockstep(['export', made.data, file]);
  for (const args of [
    ['verify', data],
    ['export', data, `${file}-2`],
    ['import', data, file],
    ['repair', data, '--yes'],
  ]) {
    const { code, stderr } = await lockstep(args);
    t.equal(code, 2, args.join(' '));
    t.match(stderr, `is in use by process ${node.child.pid}: stop that`);
  }
  node.child.kill('SIGKILL');
  await node.ended;
  t.equal((await lockstep(['verify', data])).code, 0, 'the lock of a dead process does not count');
  t.match(await lockstep(['verify', t.testdirName]), { code: 2, stderr: /is not the data directory of a node/ });
  t.match(await lockstep(['verify', '/nowhere']), { code: 2, stderr: /the directory does not exist/ });
  t.match(await lockstep(['verify', file]), { code: 2, stderr: `${file} is not a directory` });
  for (const args of [
    ['verify', ''],
    ['import', '', file],
  ]) {
    t.match(await lockstep(args), { code: 2, stderr: /the name of the data directory is empty/ });
  }
});

t.test('verify names the message of a damaged live record, and repair discards only this message', async (t) => {
  const data = copyOf(made);
  const { file, at } = damageText(data, 'message 100 ');
  const { code, stdout } = await lockstep(['verify', data]);
  t.equal(code, 1);
  const [damage] = (await report(data)).damages;
  t.match(damage, { file, kind: 'record', messages: [{ queue: '/queue/a' }] });
  t.ok(damage!.offset < at && damage!.offset > at - 200, 'the offset is the start of the record');
  const { id } = damage!.messages[0]!;
  t.ok(stdout.includes(`${file}, byte ${damage!.offset}: `));
  t.match(stdout, `damaged live record: message ${id} of /queue/a is lost`);
  t.match(stdout, '`lockstep repair` shows what it can keep');

  t.match(await lockstep(['export', data, `${data}.jsonl`]), { code: 1, stderr: /--partial/ });
  const left = expectedMessages(made).filter((line) => !line.startsWith('/queue/a message 100 '));
  t.same(await exportedMessages(t, data, '--partial'), left);

  const before = fingerprint(data);
  const asked = await lockstep(['repair', data]);
  t.match(asked, {
    code: 1,
    stderr: /was not changed: `--yes` discards the data listed above \(at most 1 message lost\)/,
  });
  t.same(fingerprint(data), before);

  const old = readFileSync(join(data, file));
  const repaired = await lockstep(['repair', data, '--yes']);
  t.equal(repaired.code, 0, repaired.stderr);
  const aside = /the old files are in (\S+)\n/.exec(repaired.stdout)?.[1] ?? '';
  t.ok(readFileSync(join(aside, file)).equals(old), 'the old file is kept');
  t.equal((await lockstep(['verify', data])).code, 0);
  t.same(await exportedMessages(t, data), left);
  const node = started(['start', '--data', data, '--stomp', '0']);
  const uri = `tcp://${String((await node.serving())['stomp'])}`;
  const got = await lockstep(['receive', uri, '/queue/a', '--count', String(left.length - 1)]);
  node.child.kill('SIGKILL');
  t.same(
    got.stdout
      .trimEnd()
      .split('\n')
      .map((body) => `/queue/a ${body}`),
    left.slice(0, -1),
    'the node starts and has the rest',
  );
});

t.test('a damaged dead record in the journal loses no message', async (t) => {
  const data = copyOf(made);
  damageText(data, 'message 7 ');
  t.match(await report(data), {
    ok: false,
    damages: [{ kind: 'record', means: /dead record/, messages: { length: 0 } }],
  });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: /is repaired: no message is lost/ });
  t.same(await exportedMessages(t, data), expectedMessages(made));
});

t.test('messages with a damaged acknowledgement return to their queue', async (t) => {
  const data = copyOf(made);
  // The last three records that name the queue acknowledge messages, return those of a client that left, and state that no client holds any.
  const path = segmentsOf(data).at(-1)!;
  const bytes = readFileSync(path);
  let at = bytes.length;
  for (let nth = 0; nth < 3; nth++) at = bytes.lastIndexOf('/queue/a', at - 1);
  flip(path, at + 8);
  t.match(await report(data), {
    ok: false,
    damages: [{ kind: 'record', means: /acknowledgements, so their messages are delivered again/ }],
  });
  t.equal((await lockstep(['repair', data, '--yes'])).code, 0);
  const waiting = await exportedMessages(t, data);
  t.ok(waiting.length > expectedMessages(made).length);
  t.same(waiting.slice(-expectedMessages(made).length), expectedMessages(made));
});
