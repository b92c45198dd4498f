import t from 'tap';

import { withPinnedSeed } from './pinned-seeds.ts';

const fileWith = (...lines: string[]): string => ['export const firstSeeds = {', ...lines, '};', ''].join('\n');
const source = fileWith("  'a vote is lost': 7,", "  'a vote is lost twice': 9,");

t.test('a new seed replaces the line of its mutant, and no other', async (t) => {
  t.equal(
    withPinnedSeed(source, 'a vote is lost', 12),
    fileWith("  'a vote is lost': 12,", "  'a vote is lost twice': 9,"),
  );
});

t.test('seed 1 needs no line', async (t) => {
  t.equal(withPinnedSeed(source, 'a vote is lost twice', 1), fileWith("  'a vote is lost': 7,"));
  t.equal(withPinnedSeed(source, 'another bug', 1), source);
});

t.test('a mutant without a line gets one, also with an apostrophe in its name', async (t) => {
  t.equal(withPinnedSeed(fileWith(), "a node's vote is lost", 3), fileWith('  "a node\'s vote is lost": 3,'));
});
