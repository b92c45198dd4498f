import { readFileSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';

import t from 'tap';

import { lockstep } from '../lockstep.ts';
import { copyOf, fingerprint, makeData, segmentsOf } from './data.ts';

const made = await makeData(t);

/** Changes a byte of the record that contains this text, and corrects the checksum. */
function rewrite(data: string, text: string, at: number, value: number): void {
  for (const path of segmentsOf(data)) {
    const bytes = readFileSync(path);
    const found = bytes.indexOf(text);
    if (found < 0) continue;
    for (let from = found - 32; ; from--) {
      const length = bytes.readUInt32LE(from);
      if (length < 32 || length > 1000 || from + length < found) continue;
      const record = bytes.subarray(from, from + length);
      if (crc32(record.subarray(8), length) !== record.readUInt32LE(4)) continue;
      record[at] = value;
      record.writeUInt32LE(crc32(record.subarray(8), length), 4);
      writeFileSync(path, bytes);
      return;
    }
  }
}

const cases = [
  { what: 'a record', at: 25, value: 2, found: /record format version 2, and this program reads no version above 1/ },
  { what: 'an entry of an unknown kind', at: 24, value: 9, found: /a record of the unknown kind 9/ },
  { what: 'a command', at: 32, value: 3, found: /command version 3, and this program reads version 2/ },
  { what: 'a command of an unknown type', at: 33, value: 99, found: /a command of the unknown type 99/ },
];

for (const [i, { what, at, value, found }] of cases.entries()) {
  t.test(`commands report ${what} from a newer version and change no file`, async (t) => {
    const data = copyOf(made);
    rewrite(data, 'message 100 ', at, value);
    const before = fingerprint(data);
    const file = `${data}.jsonl`;
    const commands = [
      ['start', '--data', data, '--stomp', '0'],
      ['repair', data, '--yes'],
      ['verify', data],
      ['export', data, file, '--partial'],
      ['recover', data, '--sole-member', '--yes'],
    ];
    // All commands share the check, so only the first case runs all of them.
    for (const args of commands.slice(0, i === 0 ? commands.length : 2)) {
      const { code, stdout, stderr } = await lockstep(args);
      t.equal(code, 1, args[0]!);
      t.match(stderr, found, args[0]!);
      t.match(stderr, /journal\/\S+ holds .*a newer Lockstep wrote it. Nothing was changed/, args[0]!);
      t.notMatch(stdout + stderr, /damaged/, args[0]!);
      t.same(fingerprint(data), before, `${args[0]} leaves every file as it was`);
    }
    if (i > 0) return;
    const { stdout } = await lockstep(['verify', data, '--json']);
    t.match(JSON.parse(stdout), { data, ok: false, damages: [{ kind: 'newer', weight: 'fatal' }] });
  });
}
