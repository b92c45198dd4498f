import { readdirSync, readFileSync, truncateSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../lockstep.ts';
import {
  copyOf,
  expectedMessages,
  exportedMessages,
  fingerprint,
  bodyOf,
  flip,
  makeData,
  makeImport,
  makeSnapshot,
  openData,
  report,
  segmentsOf,
} from './data.ts';

/** With a snapshot that covers almost all of the journal. */
const made = await makeData(t, '64KiB');

function snapshotOf(data: string): string {
  return join(data, 'snapshot', readdirSync(join(data, 'snapshot'))[0]!);
}

/** The part of a fingerprint that is about the journal. */
function journalOf(files: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(files).filter(([name]) => name.startsWith('journal')));
}

t.test('repair keeps the older messages if the newest file of the journal is missing', async (t) => {
  const data = copyOf(made);
  unlinkSync(segmentsOf(data).at(-1)!);
  const before = fingerprint(data);
  const { stderr } = await lockstep(['start', '--data', data, '--stomp', '0']);
  t.match(stderr, /its newest file, number \d+, is missing|the end of the file or a newer file is missing/);
  t.same(journalOf(fingerprint(data)), journalOf(before), 'the start changes nothing');
  const readable = await exportedMessages(t, data, '--partial');
  t.ok(readable.length > 0 && readable.length < expectedMessages(made).length, `${readable.length} messages`);
  t.equal((await report(data)).messages, readable.length);
  t.match(await lockstep(['repair', data, '--yes']), { code: 0 });
  t.same(await exportedMessages(t, data), readable);
});

t.test('repair keeps the older messages if the newest file of the journal ends before the snapshot', async (t) => {
  const single = await makeSnapshot(t.testdir({}));
  for (const { bytes, entry, left } of [
    { bytes: 700, entry: 10, left: 9 },
    { bytes: 64, entry: 9, left: 8 },
  ]) {
    const data = copyOf(single);
    truncateSync(segmentsOf(data).at(-1)!, bytes);
    const before = fingerprint(data);
    const { code, stderr } = await lockstep(['start', '--data', data, '--stomp', '0']);
    t.equal(code, 1);
    t.match(stderr, `the log ends at entry ${entry}, but the snapshot covers entries up to 12`);
    t.same(journalOf(fingerprint(data)), journalOf(before), 'the start changes nothing');
    const older = single.waiting.slice(0, left).map((body) => `/queue/a ${body}`);
    t.same(await exportedMessages(t, data, '--partial'), older);
    t.match(await lockstep(['repair', data, '--yes']), { code: 0 });
    t.same(await exportedMessages(t, data), older);
  }
});

t.test('a journal that was cut off after a clean stop does not look like an interrupted write', async (t) => {
  const data = copyOf(await makeData(t, '100MB', 30));
  const last = segmentsOf(data).at(-1)!;
  truncateSync(last, readFileSync(last).indexOf('the other'));
  const { code, stderr } = await lockstep(['start', '--data', data, '--stomp', '0']);
  t.match({ code, stderr }, { code: 1, stderr: /the file had \d+ bytes when the node stopped/ });
  t.match(await report(data), { ok: false, damages: [{ detail: /when the node stopped$/ }] });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: / is repaired: .* lost/ });
  // The acknowledgements were sent after the lost message.
  const older = Array.from({ length: 30 }, (_, i) => `/queue/a ${bodyOf(i)}`);
  t.same(await exportedMessages(t, data), older);
  const storage = await openData(data);
  t.same(storage.damages, [], 'a node can start');
  await storage.close();
});

t.test('repair keeps the intact messages of a truncated write that the snapshot covers', async (t) => {
  const single = await makeSnapshot(t.testdir({}), 12, 6);
  const data = copyOf(single);
  const last = segmentsOf(data).at(-1)!;
  // Within the fourth of the last five messages.
  truncateSync(last, readFileSync(last).indexOf(bodyOf(8)) + 10);
  t.match(await report(data), { ok: false, messages: 8 });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: /at least \d messages lost/ });
  const older = single.waiting.slice(0, 8).map((body) => `/queue/a ${body}`);
  t.same(await exportedMessages(t, data), older);
});

t.test('repair creates a file that is missing between others, and loses only its messages', async (t) => {
  const directory = t.testdir({});
  // With and without a snapshot that covers the missing entries.
  for (const single of [await makeSnapshot(directory), await makeImport(directory)]) {
    const data = copyOf(single);
    unlinkSync(segmentsOf(data)[1]!);
    const damage = { file: 'journal', detail: 'its file number 2 is missing', entries: { from: 6, to: 9 } };
    t.match(await report(data), { ok: false, damages: [damage], messages: 6 });
    const left = single.waiting.filter((_, i) => i < 4 || i > 7).map((body) => `/queue/a ${body}`);
    t.same(await exportedMessages(t, data, '--partial'), left);
    t.match(await lockstep(['repair', data, '--yes']), { code: 0, stdout: / is repaired: at most 4 messages lost/ });
    t.same(await exportedMessages(t, data), left);
    const storage = await openData(data);
    t.same(storage.damages, [], 'a node can start');
    await storage.close();
  }
});

t.test('repair creates a file that is missing between the snapshot and the rest of the journal', async (t) => {
  const single = await makeSnapshot(t.testdir({}), 7);
  const data = copyOf(single);
  for (const path of segmentsOf(data).slice(0, 2)) unlinkSync(path);
  t.match(await report(data), { damages: [{ detail: 'its file number 2 is missing', entries: { from: 8, to: 9 } }] });
  t.match(await lockstep(['repair', data, '--yes']), { code: 0, stderr: '' });
  t.same(
    await exportedMessages(t, data),
    [8, 9].map((i) => `/queue/a ${single.waiting[i]}`),
  );
  t.match(await lockstep(['repair', data]), { code: 0, stdout: /nothing to repair/ });
});

t.test('the rest of an import can be exported without its beginning', async (t) => {
  const single = await makeImport(t.testdir({}));
  const data = copyOf(single);
  unlinkSync(segmentsOf(data)[0]!);
  t.same(
    await exportedMessages(t, data, '--partial'),
    single.waiting.slice(4).map((body) => `/queue/a ${body}`),
  );
});

t.test('the messages after a missing or damaged snapshot can be exported, but not without a flag', async (t) => {
  for (const damage of [(path: string) => unlinkSync(path), (path: string) => flip(path, 100)]) {
    const data = copyOf(made);
    damage(snapshotOf(data));
    // A journal that still begins with its first entry needs no snapshot, and compaction may not have reached it.
    for (const path of segmentsOf(data)) if (path.endsWith('-00000001.log')) unlinkSync(path);
    t.match(await report(data), { ok: false });
    t.match(await lockstep(['export', data, '-']), { code: 1, stderr: /is damaged, and .*`--partial`/ });
    t.match(await lockstep(['export', data, '-', '--partial']), {
      code: 0,
      stderr: /it lacks the data of \d damaged place/,
    });
    t.match(await lockstep(['repair', data, '--yes']), { code: 1, stderr: /was not changed/ });
    // The node's clients sent these messages before and after the snapshot, without a new start of the node.
    const readable = await exportedMessages(t, data, '--partial');
    t.same(readable, expectedMessages(made).slice(-readable.length));
    const journal = Buffer.concat(segmentsOf(data).map((path) => readFileSync(path)));
    const inJournal = made.waiting.filter((body) => journal.includes(body));
    t.ok(inJournal.length > 0, 'the journal has messages');
    t.same(
      inJournal.filter((body) => !readable.includes(`/queue/a ${body}`)),
      [],
      'each of them is exported',
    );
  }
});
