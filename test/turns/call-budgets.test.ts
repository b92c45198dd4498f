import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import t from 'tap';

import { nodeOptionsFor } from '../harness/source-edits.ts';
import type { SourceEdit } from '../mutants/mutant.ts';

/**
 * Calls of the product's functions, about a tenth above the counts of `call-worker.ts`. A nearly idle node runs them
 * unoptimised and with cold caches, so its CPU time follows their number.
 */
const budgets = {
  'an empty turn of the master': 138,
  'an empty turn of a slave': 80,
  'a second of three idle nodes': 9300,
  'a SEND with its receipt on three nodes': 2500,
};
type Calls = typeof budgets;

async function countCalls(edits: readonly SourceEdit[]): Promise<Calls> {
  const worker = fileURLToPath(new URL('call-worker.ts', import.meta.url));
  // V8 does not count the calls of functions from the compile cache.
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' };
  const { stdout } = await promisify(execFile)(process.execPath, [...nodeOptionsFor(edits), worker], { env });
  return JSON.parse(stdout) as Calls;
}

const events = Object.keys(budgets) as (keyof Calls)[];

t.test('small events run few functions', async (t) => {
  const calls = await countCalls([]);
  for (const event of events) t.ok(calls[event] <= budgets[event], `${event}: ${calls[event]} calls`);
});

t.test('the budgets detect parts that run in each turn without work', async (t) => {
  const calls = await countCalls([{ file: 'kernel/src/turn-list.ts', from: 'if (!task.hasWork)', to: 'if (false)' }]);
  for (const event of events.filter((one) => one.includes('empty turn')))
    t.ok(calls[event] > budgets[event], `${event}: ${calls[event]} calls`);
});
