/**
 * `node scripts/testing/together.ts FILE…`: runs test files one after the other in this process, each as a subtest.
 * Loading tap and the packages takes a second of CPU time, and most files need less than a tenth of one for their tests.
 */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import type { Test } from 'tap';

// tap names the folders of fixtures after the arguments, however many there are.
const files = process.argv.splice(2);
const tap = await import('tap');
const { t } = tap;
const runFile = t.test.bind(t);

/** Methods that concern the whole process. */
const ofTheRoot = new Set(['bailout', 'comment', 'end', 'plan', 'stdin', 'stdinOnly', 'timeout']);

/** Makes tap's root object, which test files call, act on the subtest of the current file. */
function redirectTap(file: Test): void {
  // tap does not export `setTimeout`. A file's time limit must not apply to the files after it.
  for (const name of [...Object.keys(tap), 'setTimeout']) {
    const method: unknown = Reflect.get(file, name);
    if (typeof method === 'function' && !ofTheRoot.has(name)) Reflect.set(t, name, method.bind(file));
  }
}

for (const path of files) {
  await runFile(path, async (file) => {
    redirectTap(file);
    await import(pathToFileURL(resolve(path)).href);
  });
}
