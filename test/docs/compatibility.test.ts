import { readFileSync } from 'node:fs';

import t from 'tap';

import { products, trials } from '../chaos/scenarios/comparison.ts';
import {
  behaviours,
  columns,
  pageOf,
  parseNetworks,
  readOutcomes,
  render,
  sections,
  tallyKey,
  unexplained,
} from '../compatibility/index.ts';
import { noSelectors } from '../compatibility/behaviours/missing-features.ts';
import type { Outcomes } from '../compatibility/index.ts';

const page = readFileSync(new URL('../../docs/reference/compatibility.md', import.meta.url), 'utf8');

t.test(
  'docs/reference/compatibility.md matches the outcomes, trials and notes of the suite (`pnpm measure compatibility --write` and `pnpm measure compatibility --networks --write` write it)',
  (t) => {
    const outcomes = readOutcomes();
    const tallies = parseNetworks(page);
    t.equal(pageOf(outcomes, tallies), page);
    const keys = trials.flatMap(({ name }) => products.map((system) => tallyKey(name, system.name)));
    t.same([...tallies.keys()], keys, 'the page has a result of every trial for every broker');
    for (const column of columns) {
      const missing = behaviours.filter(({ id }) => !outcomes[column].has(id));
      t.same(
        missing.map(({ id }) => id),
        [],
        `every behaviour of ${column} is recorded`,
      );
    }
    t.same(
      unexplained(sections, outcomes).map(({ id }) => id),
      [],
      'each difference has a note',
    );
    t.end();
  },
);

t.test('the names of behaviours are unique', (t) => {
  t.equal(new Set(behaviours.map(({ id }) => id)).size, behaviours.length);
  t.end();
});

t.test('differences without a note are found', (t) => {
  const observe = async (): Promise<string> => 'x';
  const own = [{ title: 'T', behaviours: ['a', 'b', 'c'].map((id) => ({ id, description: 'a | b', observe })) }];
  const outcomes: Outcomes = {
    Lockstep: new Map([
      ['a', 'x|y'],
      ['b', '`k:a\\cb`'],
    ]),
    ActiveMQ: new Map([
      ['a', 'x|y'],
      ['b', 'taken'],
    ]),
    RabbitMQ: new Map([['b', '`k:a\\cb`']]),
  };
  t.same(
    unexplained(own, outcomes).map(({ id }) => id),
    ['b'],
  );
  const noted = own.map((section) => ({
    ...section,
    behaviours: section.behaviours.map((one) => ({ ...one, note: 'because' })),
  }));
  t.same(unexplained(noted, outcomes), []);
  t.match(render(noted, outcomes), /because/);
  t.end();
});

t.test('the page shows each difference, and leaves out the other behaviours', (t) => {
  const cases = [
    ['agreed', 'Agreed', 'x', ''],
    ['first', 'First', 'y|z', 'Because.'],
    ['second', 'Second', 'y|z', 'As above.'],
    ['base', 'Base', 'x', ''],
    ['variant', 'The same with a header', 'w', 'Another reason.'],
  ] as const;
  const own = cases.map(([id, description, , note]) => ({ id, description, note, observe: async () => 'x' }));
  const alike = new Map(cases.map(([id]) => [id, 'x']));
  const different = new Map(cases.map(([id, , outcome]) => [id, outcome]));
  const text = render([{ title: 'T', behaviours: own }], { Lockstep: alike, ActiveMQ: alike, RabbitMQ: different });
  t.same(text.trim().split('\n').slice(-5), [
    '| behaviour | Lockstep | ActiveMQ | RabbitMQ | reason for differences |',
    '| --- | --- | --- | --- | --- |',
    '| First<br>Second | x |  | y\\|z | Because. |',
    '| Base | x |',
    '| The same with a header | x |  | w | Another reason. |',
  ]);
  t.end();
});

t.test('a missing feature or a refusal by all has no row, unless the servers differ in another way', (t) => {
  const cases = [
    ['feature-missing', noSelectors, 'a', 'a', 'a, b'],
    ['feature-differs', noSelectors, 'a', 'b', 'a, b'],
    ['all-refuse', 'Because.', 'ERROR, closed', 'ERROR, usable', 'closed'],
    ['one-accepts', 'Because.', 'ERROR, closed', 'ERROR, usable', 'accepted'],
  ] as const;
  const own = cases.map(([id, note]) => ({ id, description: id, note, observe: async () => 'x' }));
  const columnAt = (i: 2 | 3 | 4): Map<string, string> => new Map(cases.map((one) => [one[0], one[i]]));
  const outcomes = { Lockstep: columnAt(2), ActiveMQ: columnAt(3), RabbitMQ: columnAt(4) };
  const text = render([{ title: 'T', behaviours: own }], outcomes);
  t.same(
    cases.map(([id]) => id).filter((id) => text.includes(`| ${id} |`)),
    ['feature-differs', 'one-accepts'],
  );
  t.match(text, '| RabbitMQ | [selectors]');
  t.end();
});
