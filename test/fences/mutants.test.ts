import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

import { mutants } from '../mutants/index.ts';
import { delayFaults, faults, scans } from '../turns/inserted-bugs.ts';

const packages = join(import.meta.dirname, '../../../packages');

// Only the nightly run inserts these bugs.
t.test('the text that each deliberate bug replaces occurs once in the compiled code', async (t) => {
  const edits = mutants.flatMap(({ name, edits = [] }) => edits.map((edit) => ({ name, ...edit })));
  t.ok(edits.length > 20, 'the edits are found');
  for (const { name, file, from } of [...edits, ...faults, ...delayFaults, ...scans]) {
    t.equal(readFileSync(join(packages, file), 'utf8').split(from).length - 1, 1, `${name}: ${from}`);
  }
});
