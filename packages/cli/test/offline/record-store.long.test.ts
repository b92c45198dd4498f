import { readdirSync, readFileSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../lockstep.ts';
import { started } from '../program.ts';
import { copyOf, fingerprint, flip, makeData, report, expectedMessages, exportedMessages } from './data.ts';

// Frequent snapshots move old records from the journal to the record store.
const made = await makeData(t, '64KiB', 1000);

function recordFiles(data: string, ending: RegExp): string[] {
  return readdirSync(join(data, 'records')).filter((name) => ending.test(name));
}

const [retired] = recordFiles(made.data, /\.(log|store)$/);
const file = `records/${retired}`;

/** Returns the position of a text in the file of the record store. */
function placeOf(data: string, text: string): number {
  const at = readFileSync(join(data, file)).indexOf(text);
  if (at < 0) throw new Error(`'${text}' is not in ${file}`);
  return at;
}

t.test('verify and export read the record store', async (t) => {
  t.ok(retired, 'the record store has a file');
  const before = fingerprint(made.data);
  t.match(await report(made.data), { ok: true, messages: 981, damages: { length: 0 } });
  t.same(await exportedMessages(t, made.data), expectedMessages(made));
  t.same(fingerprint(made.data), before);
});

t.test('verify names a damaged live record in the record store, and repair discards it', async (t) => {
  const data = copyOf(made);
  flip(join(data, file), placeOf(data, 'message 25 ') + 3);
  const found = await report(data);
  t.match(found, { ok: false, damages: [{ file, kind: 'record', messages: [{ queue: '/queue/a' }] }] });
  t.match(found.damages[0]!.means, `message ${found.damages[0]!.messages[0]!.id} of /queue/a is lost`);
  t.equal(found.damages.length, 1);
  const left = expectedMessages(made).filter((line) => !line.startsWith('/queue/a message 25 '));
  t.match(await lockstep(['export', data, `${data}.jsonl`]), { code: 1, stderr: /--partial/ });
  t.same(await exportedMessages(t, data, '--partial'), left);
  const old = readFileSync(join(data, file));
  const repaired = await lockstep(['repair', data, '--yes']);
  t.match(repaired, { code: 0, stdout: /at most 1 message lost/ });
  const aside = /the old files are in (\S+)\n/.exec(repaired.stdout)?.[1] ?? '';
  t.ok(readFileSync(join(aside, file)).equals(old), 'the old file is kept');
  t.match(await report(data), { ok: true, messages: 980 });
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
  );
});

t.test('a damaged dead record or index in the record store loses no message', async (t) => {
  const damages: readonly (readonly [string, (data: string) => void])[] = [
    ['record', (data) => flip(join(data, file), placeOf(data, 'message 3 '))],
    ['index', (data) => flip(join(data, 'records', recordFiles(data, /\.idx$/)[0]!), 40)],
  ];
  for (const [kind, damage] of damages) {
    const data = copyOf(made);
    damage(data);
    t.match(await report(data), { ok: false, messages: 981, damages: [{ kind, messages: { length: 0 } }] }, kind);
    t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: /no message is lost/ }, kind);
    t.same(await exportedMessages(t, data), expectedMessages(made), kind);
    t.match(await report(data), { ok: true });
  }
});

t.test('verify names the messages in a missing file of the record store', async (t) => {
  const data = copyOf(made);
  unlinkSync(join(data, file));
  const { ok, damages } = await report(data);
  t.notOk(ok);
  t.ok(damages.length > 50);
  t.match(damages[0], { kind: 'missing', messages: [{ queue: '/queue/a' }] });
  t.equal((await lockstep(['repair', data, '--yes'])).code, 0);
  const waiting = await exportedMessages(t, data);
  t.equal(waiting.length, expectedMessages(made).length - damages.length);
  t.same(
    waiting,
    expectedMessages(made).filter((line) => waiting.includes(line)),
  );
  const node = started(['start', '--data', data, '--stomp', '127.0.0.1:0']);
  const uri = `tcp://${String((await node.serving())['stomp'])}`;
  t.match(await lockstep(['receive', uri, '/queue/a', '--count', String(waiting.length - 1)]), { code: 0 });
  node.child.kill('SIGTERM');
  t.notMatch((await node.ended).stdout, /"level":"error"/, 'the node does not look for the discarded messages');
});

t.test('export and repair refuse data with a damaged snapshot', async (t) => {
  const data = copyOf(made);
  // A node that stops just after a new snapshot may leave the previous one.
  const [name, ...older] = readdirSync(join(data, 'snapshot')).toSorted().toReversed();
  for (const file of older) unlinkSync(join(data, 'snapshot', file));
  flip(join(data, 'snapshot', name!), 70);
  const before = fingerprint(data);
  t.match(await report(data), { ok: false, damages: [{ file: `snapshot/${name}`, kind: 'snapshot' }] });
  t.match(await lockstep(['export', data, `${data}.jsonl`]), { code: 1, stderr: /its snapshot is damaged/ });
  t.match(await lockstep(['repair', data, '--yes']), { code: 1, stderr: /its snapshot is damaged/ });
  t.same(fingerprint(data), before);
});
