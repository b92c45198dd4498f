import t from 'tap';
import { fc } from '@lockstep/testkit';
import { DestinationIndex } from '../../../src/model/destinations/destination-index.ts';
import { DestinationPattern } from '../../../src/index.ts';

const kind = fc.constantFrom('/queue/', '/topic/');
const name = fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1, maxLength: 4 });
const pattern = fc
  .tuple(fc.array(fc.constantFrom('a', 'b', '*', '>'), { maxLength: 3 }), fc.boolean())
  .map(([levels, isOpen]) => (isOpen || levels.length === 0 ? [...levels, '>'] : levels));
const destination = fc.tuple(kind, fc.oneof(name, pattern)).map(([prefix, levels]) => prefix + levels.join('.'));
const sent = fc.tuple(kind, name).map(([prefix, levels]) => prefix + levels.join('.'));

t.test('DestinationIndex finds the values of all patterns that cover a destination', async (t) => {
  const step = fc.record({ adds: fc.boolean(), where: destination, value: fc.nat(5), look: sent });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const index = new DestinationIndex<number>();
      const held = new Set<string>();
      for (const { adds, where, value, look } of steps) {
        if (adds) index.add(where, value);
        else index.delete(where, value);
        if (adds) held.add(`${where} ${value}`);
        else held.delete(`${where} ${value}`);
        const expected = new Set<number>();
        for (const entry of held) {
          const [what = '', number] = entry.split(' ');
          if (DestinationPattern.parse(what)!.covers(look)) expected.add(Number(number));
        }
        t.strictSame(new Set(index.find(look)), expected);
        t.strictSame(new Set(index.find(look)), expected, 'the cached result is the same');
      }
    }),
  );
});

t.test('the pattern /topic/a.> covers /topic/a as well, and find returns each value once', async () => {
  const index = new DestinationIndex<string>();
  index.add('/topic/a.>', 'x');
  index.add('/topic/a.*', 'x');
  index.add('/topic/a.b', 'x');
  index.add('/topic/>', 'y');
  t.same([...index.find('/topic/a')], ['y', 'x']);
  t.same([...index.find('/topic/a.b')], ['x', 'y']);
  t.same([...index.find('/queue/a.b')], []);
  index.clear();
  t.same([...index.find('/topic/a.b')], []);
});
