import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { drawRun } from './draw/draw-run.ts';
import { nameForms } from './draw/name-forms.ts';
import { headerTable, keysOf, routeTable } from './draw/tables.ts';
import { drawGapRun } from './gaps/draw-gaps.ts';
import { judge } from './judge.ts';
import { explainFinding, runLawSeed } from './run-law-seed.ts';
import { sections } from './run.ts';
import { shrink } from './shrink.ts';

const count = isShortRun ? 3 : 70;

t.test('every law holds for every seed', async (t) => {
  // In run 559, a user who may not read the dead letters asks where they are from.
  // In run 4, such a user moves them to an exclusive queue. In run 259, a tenant asks about a queue whose link is down.
  for (const seed of [559, 4, 259, ...Array.from({ length: count }, (_, i) => i + 1)]) {
    const [finding] = (await runLawSeed({ seed })).findings;
    t.equal(finding && (await explainFinding(seed, finding)), undefined, `pnpm simulate --laws --seed ${seed}`);
    // Shrinking takes time.
    if (finding !== undefined) return;
  }
});

t.test('readers hear of every gap', async (t) => {
  // In run 86, a reader of a pattern comes from a broker that was set up anew.
  // In run 3, a message makes the queue of a virtual topic a stream before its first reader comes.
  // In run 13, a stream stops collecting its topic.
  for (const seed of [86, 13, ...Array.from({ length: isShortRun ? 3 : 40 }, (_, i) => i + 1)])
    t.same((await judge(drawGapRun(seed))).findings, [], `run ${seed}`);
});

t.test('the same seed gives the same run', async (t) => {
  const first = await runLawSeed({ seed: 1 });
  t.same(await runLawSeed({ seed: 1 }), first);
  t.ok(first.receipts > 0, 'frames were accepted');
});

t.test('every entry of the tables is drawn', async (t) => {
  const missing = new Set([
    ...headerTable.flatMap(({ names, commands }) => names.map((name) => `header ${name} of ${commands.join()}`)),
    ...Object.keys(nameForms).map((name) => `form ${name}`),
    ...sections.flatMap((section) => [...keysOf(section).keys()].map((key) => `${section}.${key}`)),
    ...routeTable.map((route) => `route ${route}`),
  ]);
  for (let seed = 1; seed <= 2000 && missing.size > 0; seed++) {
    const drawn = new Set<string>();
    drawRun(seed, drawn);
    for (const entry of drawn) missing.delete(entry);
  }
  t.same([...missing], []);
  t.same(
    headerTable.filter(({ values }) => values.length === 0),
    [],
    'each header has a valid value',
  );
});

t.test('a failure shrinks to its cause', async (t) => {
  const destinations = [{ match: '/queue/a', retain: 1, stream: 'maybe' }, { match: '/queue/b' }];
  const waits = [{ kind: 'wait', ms: 1 } as const];
  const invalid = { seed: 1, nodes: 1, file: {}, clients: {}, settings: { paris: { destinations } }, steps: waits };
  const { steps, settings } = await shrink(invalid, (await judge(invalid)).findings[0]!);
  t.same(steps, []);
  t.same(settings, { paris: { destinations: [{ match: '/queue/a', stream: 'maybe' }] } });
});
