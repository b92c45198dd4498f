/** Returns the source of `first-seeds.ts` with this seed for the mutant. Seed 1 is the default, and needs no line. */
export function withPinnedSeed(source: string, mutant: string, seed: number): string {
  const key = mutant.includes("'") ? `"${mutant}"` : `'${mutant}'`;
  const lines = source.split('\n');
  const pinned = seed === 1 ? [] : [`  ${key}: ${seed},`];
  const index = lines.findIndex((line) => line.startsWith(`  ${key}:`));
  return (index >= 0 ? lines.toSpliced(index, 1, ...pinned) : lines.toSpliced(lines.indexOf('};'), 0, ...pinned)).join(
    '\n',
  );
}
