import { fc } from '@lockstep/testkit';
import t from 'tap';

import { DemandTable } from '../../src/links/demand-table.ts';
import { DestinationPattern, hasWildcard } from '../../src/model/destinations/destination-pattern.ts';

const longLevel = 'x'.repeat(245);
const plainLevels = ['a', 'b', '', 'a*', longLevel];

function destinationOf(levels: readonly string[]): fc.Arbitrary<string> {
  const prefix = fc.constantFrom('/topic/', '/topic/', '/topic/', '/queue/', '/topic@shop/');
  const bare = fc.array(fc.constantFrom(...levels), { minLength: 1, maxLength: 3 });
  return fc.tuple(prefix, bare).map(([kind, parts]) => kind + parts.join('.'));
}

const anyName = fc.oneof(destinationOf(plainLevels), destinationOf(['a', 'b', '*', '>']));

const change = fc.record({
  destination: fc.oneof(
    { weight: 20, arbitrary: destinationOf([...plainLevels, 'a', '*', '>', '>']) },
    { weight: 1, arbitrary: fc.constant('>') },
  ),
  broker: fc.constantFrom('lyon', 'nice', 'metz'),
  /** The number of later changes after which this one is taken back. */
  lifetime: fc.nat(40),
});

t.test('the table finds what a list of its values has, and the patterns that cover a name', async () => {
  const changes = fc.array(change, { minLength: 20, maxLength: 40 });
  const property = fc.property(changes, fc.array(anyName, { minLength: 5 }), (all, names) => {
    const table = new DemandTable<(typeof all)[number]>();
    const model = new Map<string, (typeof all)[number]>();
    for (const [i, one] of all.entries()) {
      table.set(one.destination, one);
      model.set(`${one.broker} ${one.destination}`, one);
      for (const { destination, broker } of all.filter(({ lifetime }, at) => at + lifetime === i)) {
        table.delete(destination, broker);
        model.delete(`${broker} ${destination}`);
      }
    }
    const destinations = new Set([...model.values()].map(({ destination }) => destination));
    const covering = (name: string): readonly string[] =>
      [...destinations].filter((one) => hasWildcard(one) && DestinationPattern.parse(one)?.covers(name) === true);
    return (
      table.all().length === model.size &&
      all.every(
        ({ destination, broker }) => table.get(destination, broker) === model.get(`${broker} ${destination}`),
      ) &&
      all.every(({ destination }) => table.has(destination) === destinations.has(destination)) &&
      names.every((name) => table.patternsOf(name).toSorted().join() === covering(name).toSorted().join())
    );
  });
  await fc.assert(property, { numRuns: 300 });
});

t.test('a pattern is found whatever its length', async (t) => {
  for (let length = 240; length < 260; length++) {
    const table = new DemandTable<{ broker: string }>();
    const name = `/topic/${'x'.repeat(length)}`;
    table.set(`${name}.>`, { broker: 'lyon' });
    t.same([table.patternsOf(name), table.patternsOf(`${name}.a`)], [[`${name}.>`], [`${name}.>`]]);
  }
});
