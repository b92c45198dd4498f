import { copyFileSync, readFileSync, truncateSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { connect } from '@lockstep/client';
import { ImportWriter, lostCommand } from '@lockstep/core';
import { NodeDisk } from '@lockstep/platform';
import { acceptMissingSegments, entryKind, makeEntry, recordHeaderBytes, surveyData } from '@lockstep/raft-log/offline';
import t from 'tap';

import { lockstep } from '../lockstep.ts';
import { started } from '../program.ts';
import {
  bodyOf,
  copyOf,
  damageText,
  fingerprint,
  flip,
  makeImport,
  makeMember,
  makeData,
  openData,
  report,
  segmentsOf,
  expectedMessages,
  exportedMessages,
} from './data.ts';
import { loadOfflineState } from '../../src/offline/offline-state.ts';

const made = await makeData(t);
t.test('repair loses no message if the header of a write or of a segment is damaged', async (t) => {
  for (const [what, at] of [
    ['a write', 64 + 8],
    ['a segment', 20],
  ] as const) {
    const data = copyOf(made);
    flip(segmentsOf(data)[1]!, at);
    t.equal((await report(data)).ok, false, what);
    const { code, stderr } = await lockstep(['repair', data, '--yes']);
    t.equal(code, 0, `${what} ${stderr}`);
    t.same(await exportedMessages(t, data), expectedMessages(made), what);
    t.equal((await lockstep(['verify', data])).code, 0);
  }
});

t.test('repair loses only the messages at the end of a truncated segment', async (t) => {
  const data = copyOf(made);
  const path = segmentsOf(data)[1]!;
  truncateSync(path, readFileSync(path).length - 1000);
  const { ok, damages } = await report(data);
  t.notOk(ok);
  t.ok(damages.length > 0);
  t.equal((await lockstep(['repair', data, '--yes'])).code, 0);
  const waiting = await exportedMessages(t, data);
  t.ok(waiting.length < expectedMessages(made).length && waiting.length > expectedMessages(made).length - 6);
  t.equal((await lockstep(['verify', data])).code, 0);
});

t.test('the account of a queue shows the message that repair has lost', async (t) => {
  const data = copyOf(made);
  damageText(data, bodyOf(100), 50);
  t.equal((await lockstep(['repair', data, '--yes'])).code, 0);
  const disk = new NodeDisk(data);
  const { broker } = await loadOfflineState(disk, await surveyData(disk, () => {}), () => {});
  t.match(broker.status.describeQueue('/queue/a'), { depth: 379, account: { entered: 400, left: { lost: 1 } } });
});

t.test('a torn tail needs no repair, unless the node has confirmed it', async (t) => {
  const data = copyOf(made);
  const path = segmentsOf(data).at(-1)!;
  // Only a clean stop stores the length of the journal.
  await acceptMissingSegments(new NodeDisk(data));
  // The journal ends with the last acknowledgement and an empty write of 32 bytes.
  truncateSync(path, readFileSync(path).length - 40);
  t.match(await lockstep(['verify', data]), { code: 1, stdout: /the last entries of the log are lost/ });
  unlinkSync(join(data, 'committed'));
  t.match(await lockstep(['verify', data]), {
    code: 0,
    stdout: /torn tail: it holds no acknowledged data/,
  });
  t.match(await report(data), { ok: true, damages: [{ kind: 'torn' }] });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: /nothing to repair/ });
});

t.test('a single node can be repaired and started without its stored votes', async (t) => {
  for (const damage of [(path: string) => flip(path, 4096 + 20), (path: string) => unlinkSync(path)]) {
    const data = copyOf(made);
    damage(join(data, 'hard-state'));
    t.match(await report(data), { ok: false, damages: [{ file: 'hard-state' }] });
    t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: /no message is lost/ });
    const node = started(['start', '--data', data, '--stomp', '0']);
    t.ok(await node.line('ready'));
    node.child.kill('SIGKILL');
    await node.ended;
  }
});

t.test('repair reports the messages of a durable subscription whose creation is lost', async (t) => {
  const data = join(t.testdir({}), 'data');
  const node = started(['start', '--data', data, '--stomp', '127.0.0.1:0']);
  const uri = `tcp://${String((await node.serving())['stomp'])}`;
  const client = await connect(uri, { headers: { 'client-id': 'c' } });
  await client.subscribe('/topic/t', { headers: { 'activemq.subscriptionName': 's' } });
  await client.close();
  await lockstep(['send', uri, '/topic/t', '1', '2', '3']);
  node.child.kill('SIGTERM');
  await node.ended;
  damageText(data, '/topic/t');
  const loss = /3 messages of lost durable subscriptions \(the first is \d+ of \/topic\/t\)/;
  t.match(await lockstep(['verify', data]), { code: 1, stdout: loss });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: loss });
  t.match(await lockstep(['repair', data]), { code: 0, stdout: /nothing to repair/ });
});

t.test(
  'a lost topic message that its subscribers have acknowledged counts as lost if the broker has links',
  async (t) => {
    const linkIdentity = new ImportWriter().linkIdentity('lockstep', 1);
    const { data } = await makeImport(t.testdir({}), [linkIdentity]);
    const node = started(['start', '--data', data, '--stomp', '127.0.0.1:0']);
    const client = await connect(`tcp://${String((await node.serving())['stomp'])}`, { headers: { 'client-id': 'c' } });
    const subscription = await client.subscribe('/topic/t', { headers: { 'activemq.subscriptionName': 's' } });
    await client.send('/topic/t', 'perhaps not forwarded');
    for await (const message of subscription) {
      await message.ack();
      break;
    }
    await client.close();
    node.child.kill('SIGTERM');
    await node.ended;
    damageText(data, 'perhaps not forwarded');
    t.match((await report(data)).damages, [{ weight: 'lost' }]);
  },
);

t.test('repair replaces votes that are older than the log', async (t) => {
  const single = await makeImport(t.testdir({}));
  const data = copyOf(single);
  const storage = await openData(data);
  const hardState = { term: 2, votedFor: null, standing: 'voter' } as const;
  const entries = [makeEntry(13, 2, entryKind.command, lostCommand)];
  await new Promise<void>((resolve) => storage.write({ hardState, entries }, resolve));
  await storage.close();
  copyFileSync(join(single.data, 'hard-state'), join(data, 'hard-state'));
  t.match(await report(data), { ok: false, damages: [{ file: 'hard-state', kind: 'votes' }] });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: /no message is lost/ });
  t.match(await report(data), { ok: true, messages: 10 });
});

t.test('verify finds a file that names another owner than the data', async (t) => {
  const data = copyOf(made);
  writeFileSync(join(data, 'owner.json'), '{"broker":"lockstep","node":"q"}');
  t.match(await report(data), { ok: false, damages: [{ file: 'owner.json', kind: 'identity' }] });
  t.match(await lockstep(['repair', data, '--yes']), {
    code: 1,
    stderr: '{"broker":"lockstep","node":"a"}: write that',
  });
});

t.test('repair refuses data with a damaged identity, which can still be exported', async (t) => {
  const data = copyOf(made);
  flip(join(data, 'identity.json'), 60);
  t.match(await report(data), { ok: false, damages: [{ file: 'identity.json', kind: 'identity' }] });
  t.match(await lockstep(['repair', data, '--yes']), {
    code: 1,
    stderr: /`lockstep export --partial` and `lockstep restore`/,
  });
  t.same(await exportedMessages(t, data), expectedMessages(made));
});

t.test('repair refuses data with a missing segment', async (t) => {
  const data = copyOf(made);
  unlinkSync(segmentsOf(data)[0]!);
  const found = await report(data);
  t.match(found, { ok: false, damages: [{ kind: 'missing' }] });
  t.match(await lockstep(['repair', data, '--yes']), { code: 1, stderr: /a file is missing: restore it/ });
});

t.test('`recover` accepts damage with `--partial`, also after a start has cut the journal there', async (t) => {
  const data = await makeMember(t.testdir({}));
  const recover = ['recover', data, '--sole-member'];
  damageText(data, bodyOf(5));
  await (await openData(data)).close();
  t.match(await lockstep(['verify', data]), {
    code: 1,
    stdout: /^a start has cut the journal[^]*`lockstep restore DATA --partial`/,
  });
  const before = fingerprint(data);
  t.match(await lockstep([...recover, '--yes']), { code: 1, stderr: /`--partial` lists all damage/ });
  t.match(await lockstep([...recover, '--partial']), { code: 1, stdout: /damaged: at most 1 message lost/ });
  t.same(fingerprint(data), before);
  t.equal((await lockstep([...recover, '--partial', '--yes'])).code, 0);
  t.match(await report(data), { ok: true, messages: 9, members: { length: 1 } });
});

t.test('repair refuses a node with other members, which hold the damaged data', async (t) => {
  const data = await makeMember(t.testdir({}));
  t.match(await report(data), { ok: true, messages: 10, members: ['a', 'b', 'c'] });
  damageText(data, bodyOf(5));
  const before = fingerprint(data);
  t.match(await lockstep(['verify', data]), {
    code: 1,
    stdout: /start this node, and it repairs itself from them/,
  });
  t.match(await lockstep(['repair', data, '--yes']), {
    code: 1,
    stderr: /other members hold the data that is damaged here/,
  });
  const file = `${made.data}.jsonl`;
  await lockstep(['export', made.data, file]);
  t.match(await lockstep(['import', data, file]), { code: 2, stderr: /belongs to a broker with several nodes/ });
  t.same(fingerprint(data), before);
});

t.test('an import loses only its damaged messages', async (t) => {
  const { data, waiting } = await makeImport(t.testdir({}));
  damageText(data, 'message 2 ');
  damageText(data, 'message 7 ');
  const expected = waiting.filter((_, i) => i !== 2 && i !== 7).map((body) => `/queue/a ${body}`);
  t.match(await report(data), { ok: false, messages: 8, abandoned: { length: 0 } });
  t.same(await exportedMessages(t, data, '--partial'), expected);

  const interrupted = copyOf({ data, waiting });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: 'is repaired: at most 2 messages lost; ' });
  t.same(await exportedMessages(t, data), expected);
  const node = started(['start', '--data', data, '--stomp', '0']);
  t.ok(await node.line('ready'), 'the node starts');
  node.child.kill('SIGKILL');
  await node.ended;

  // The end of the import is in the last segment.
  for (const path of segmentsOf(interrupted).slice(0, -1)) copyFileSync(path.replace(interrupted, data), path);
  t.match(await report(interrupted), { ok: false, messages: 8 });
  t.match(await lockstep(['repair', interrupted, '--yes']), { code: 0, stdout: 'is repaired: no message is lost; ' });
  t.same(await exportedMessages(t, interrupted), expected);
});

t.test('an import without its end has no effect, but the next import has', async (t) => {
  const file = `${made.data}.jsonl`;
  await lockstep(['export', made.data, file]);
  const directory = t.testdir({});
  const data = join(directory, 'data');
  t.equal((await lockstep(['import', data, file])).code, 0);
  await damageImportEnd(data);
  const loss = '381 more messages of incomplete transactions';
  t.match(await lockstep(['verify', data]), { code: 1, stdout: `This damage also discards ${loss}` });
  t.equal((await report(data)).abandoned.length, 381);
  const partial = await lockstep(['export', data, join(directory, 'partial.jsonl'), '--partial']);
  t.match(partial.stdout, `it lacks the data of 1 damaged place, and ${loss}`);
  t.match(await lockstep(['repair', data]), { code: 1, stderr: loss }, 'the question names the whole loss');
  const { code, stdout, stderr } = await lockstep(['repair', data, '--yes']);
  t.equal(code, 0, stderr);
  t.match(stdout, loss);
  t.equal((await lockstep(['import', data, file])).code, 0);
  t.same(await exportedMessages(t, data), expectedMessages(made));
  const node = started(['start', '--data', data, '--stomp', '0']);
  t.ok(await node.line('ready'), 'the node starts');
  node.child.kill('SIGKILL');
  await node.ended;
});

/** Damages the entry after the last message. */
async function damageImportEnd(data: string): Promise<void> {
  const { records, paths } = await surveyData(new NodeDisk(data), () => {});
  const [path] = segmentsOf(data) as [string];
  const last = readFileSync(path).indexOf('the other');
  for (let row = 0; row < records.count; row++) {
    if (records.offset(row) < last) continue;
    return flip(join(data, paths[records.file(row)]!), records.offset(row) + recordHeaderBytes + 1);
  }
}
