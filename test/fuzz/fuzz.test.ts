/** A short form of `pnpm simulate fuzz`, and all inputs that once revealed a fault. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type * as Tap from 'tap';
import { parseCase, printCase } from './corpus.ts';
import { faultOf } from './fuzz-target.ts';
import type { FuzzTarget } from './fuzz-target.ts';
import { fuzzTargets } from './fuzz-targets.ts';
import { minimise } from './minimise.ts';

const corpus = new URL('corpus/', import.meta.url);

const targets = fuzzTargets();

/**
 * Checks new inputs. `reach`: the outcomes that they must have, on average for each input; otherwise they would test
 * nothing.
 */
async function search(t: Tap.Test, name: string, reach: Readonly<Record<string, number>>): Promise<void> {
  const target = targets.find((one) => one.name === name)!;
  const cases = target.shortCases * (isShortRun ? 1 : 10);
  const totals: Record<string, number> = {};
  for (let seed = 1; seed <= cases; seed++) {
    const outcomes = await target.explore(seed, []).catch((error: unknown) => {
      throw new Error(`pnpm simulate fuzz --what ${name} --seed ${seed} --cases 1`, { cause: error });
    });
    for (const [outcome, count] of Object.entries(outcomes)) totals[outcome] = (totals[outcome] ?? 0) + count;
  }
  t.comment(`${cases} inputs: ${JSON.stringify(totals)}`);
  for (const [outcome, least] of Object.entries(reach)) {
    t.ok((totals[outcome] ?? 0) > least * cases, `${totals[outcome] ?? 0} ${outcome}`);
  }
}

t.test('any STOMP input causes at most one ERROR and a close, in bounded memory, and disturbs no other client', (t) =>
  search(t, 'stomp', { frames: 33, receipts: 5, messages: 1.6, errors: 0.4 }),
);

t.test('any OpenWire input causes at most a close, in bounded memory, and gets only whole commands', (t) =>
  search(t, 'openwire', { Response: 2, ExceptionResponse: 1, MessageDispatch: 0.3 }),
);

t.test('a damaged data directory opens with the stored data, or is refused with a remedy', (t) =>
  search(t, 'storage', { opened: 0.4, repaired: 0.1, refused: 0.2 }),
);

t.test('an invalid frame from a member ends its connection, and an unauthenticated peer has no effect', (t) =>
  search(t, 'peers', { messages: 2, violations: 0.1, refused: 0.3 }),
);

t.test('a selector obeys the rules of logic, or its error names the position', (t) =>
  search(t, 'selectors', { accepted: 0.2, matches: 0.3, refused: 0.3 }),
);

t.test('any configuration results in settings or a list of problems', (t) =>
  search(t, 'config', { accepted: 0.05, refused: 0.3 }),
);

t.test('any export is imported completely, or refused with the invalid line', (t) =>
  search(t, 'exports', { accepted: 0.3, messages: 1, refused: 0.3 }),
);

for (const target of targets) {
  t.test(`${target.name}: inputs that revealed earlier faults pass`, async (t) => {
    const folder = new URL(`${target.name}/`, corpus);
    const files = existsSync(folder) ? readdirSync(folder) : [];
    for (const file of files) {
      const fuzzCase = parseCase(readFileSync(new URL(file, folder), 'utf8'));
      t.equal(await faultOf(target, fuzzCase), null, file);
    }
    t.pass(`${files.length} files`);
  });

  t.test(`${target.name}: a printed input can be parsed, and has the same outcome`, async (t) => {
    const parts: Uint8Array[] = [];
    const outcomes = await target.explore(17, parts);
    const read = parseCase(printCase({ seed: 17, parts }));
    t.equal(read.parts.length, parts.length);
    t.same(await target.check(read), outcomes);
  });
}

t.test('a failing input is minimised', async (t) => {
  const parts = ['CONNECT\n\n\0', 'SEND\ndestination:/queue/a\n\nx\0', 'BAD\n\n\0'].map((text) => Buffer.from(text));
  const target: Pick<FuzzTarget, 'check'> = {
    check: async (fuzzCase) => {
      if (fuzzCase.parts.some((part) => Buffer.from(part).includes('queue'))) throw new Error('found');
      return {};
    },
  };
  const { parts: small } = await minimise({ seed: 1, parts }, target);
  t.same(
    small.map((part) => Buffer.from(part).toString()),
    ['queue'],
  );
});
