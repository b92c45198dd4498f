import { globSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import t from 'tap';

import { brokenBuilds } from '../chaos/broken-builds.ts';
import { smallCaches, smallRecords, smallTail } from '../harness/small-caches.ts';
import { applyEdit } from '../harness/source-edits.ts';
import { mutants } from '../mutants/index.ts';
import { delayFaults, faults, scans } from '../turns/inserted-bugs.ts';

const packages = join(import.meta.dirname, '../../packages');
const sources = globSync('*/src/**/*.ts', { cwd: packages });

// Only the nightly run applies most of these edits.
t.test('each deliberate edit names one source file and one text in it, and leaves valid syntax', async (t) => {
  const ofBugs = [...mutants, ...Object.values(brokenBuilds)].flatMap(({ edits = [] }) => edits);
  t.ok(ofBugs.length > 20, 'the edits are found');
  const ofLimits = [...smallCaches, ...smallRecords, ...smallTail(1)];
  for (const edit of [...ofBugs, ...faults, ...delayFaults, ...scans, ...ofLimits]) {
    const files = sources.filter((path) => path.endsWith(edit.file));
    t.equal(files.length, 1, edit.file);
    const source = readFileSync(join(packages, files[0]!), 'utf8');
    t.doesNotThrow(() => stripTypeScriptTypes(applyEdit(source, edit)), edit.from);
  }
});
