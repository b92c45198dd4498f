import { bareName, prefixOf } from '@lockstep/kernel';

/** Whether a name matches a name or pattern, in which `*` stands for one level and `>` for any number. */
function matches(pattern: string, name: string): boolean {
  if (prefixOf(pattern) !== prefixOf(name)) return false;
  const levels = bareName(name).split('.');
  // The numbers of levels that the pattern so far can have covered, in ascending order.
  let ends = [0];
  for (const level of bareName(pattern).split('.')) {
    const [first] = ends;
    if (first === undefined) return false;
    ends =
      level === '>'
        ? Array.from({ length: levels.length - first + 1 }, (_, i) => first + i)
        : ends.filter((end) => end < levels.length && (level === '*' || level === levels[end])).map((end) => end + 1);
  }
  return ends.includes(levels.length);
}

/** Whether a message to `destination` goes to one of `targets`. Both can be several names with commas. */
export function reaches(destination: string, targets: string): boolean {
  return destination.split(',').some((name) => targets.split(',').some((pattern) => matches(pattern, name)));
}
