import { fc } from '@lockstep/testkit';
import t from 'tap';
import { DestinationPattern } from '../../../src/index.ts';

const letters = ['a', 'b'];
const levels = fc.array(fc.constantFrom(...letters, '*', '>'), { minLength: 1, maxLength: 4 });

/** All names with up to six levels, which is enough to compare any two patterns with four. */
const names: readonly string[][] = [1, 2, 3, 4, 5, 6].flatMap((length) =>
  Array.from({ length: 2 ** length }, (_, i) => Array.from({ length }, (__, j) => letters[(i >> j) & 1]!)),
);

function matches(pattern: string[], name: string[]): boolean {
  const [first, ...rest] = pattern;
  if (first === undefined) return name.length === 0;
  if (first === '>') return name.some((_, i) => matches(rest, name.slice(i))) || matches(rest, []);
  return name.length > 0 && (first === '*' || first === name[0]) && matches(rest, name.slice(1));
}

function topicOf(parts: readonly string[]): string {
  return `/topic/${parts.join('.')}`;
}

t.test('a pattern covers the same names as in a simple recursive matcher', async () => {
  const rule = fc.property(levels, (pattern) => {
    const parsed = DestinationPattern.parse(topicOf(pattern))!;
    return names.every((name) => parsed.covers(topicOf(name)) === matches(pattern, name));
  });
  await fc.assert(rule, { numRuns: 300 });
});

t.test('covers and overlaps compare two patterns by the names that they match', async () => {
  const rule = fc.property(levels, levels, (one, other) => {
    const [ours, theirs] = [one, other].map((parts) => names.filter((name) => matches(parts, name)));
    const parsed = DestinationPattern.parse(topicOf(one))!;
    const isShared = ours!.some((name) => theirs!.includes(name));
    const isCovered = !parsed.covers(topicOf(other)) || theirs!.every((name) => ours!.includes(name));
    return isCovered && parsed.overlaps(topicOf(other)) === isShared;
  });
  await fc.assert(rule, { numRuns: 300 });
});

t.test('a pattern with 60 wildcards is compared without exponential work', async (t) => {
  const pattern = DestinationPattern.parse(topicOf(Array.from({ length: 60 }, () => ['>', 'a']).flat()))!;
  const name = topicOf(Array.from({ length: 120 }, () => 'a').concat('b'));
  t.notOk(pattern.covers(name));
  t.notOk(pattern.overlaps(name));
});
