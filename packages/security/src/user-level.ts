import { bareName } from '@lockstep/kernel';

export { levelOfUser } from '@lockstep/kernel';

/** In the `match` of a permission, this level stands for the verified name of the client. */
export const USER_PLACEHOLDER = '{user}';

/** Whether `{user}` is a part of a level of the pattern, which is not allowed. */
export function hasUserWithinLevel(pattern: string): boolean {
  const levels = bareName(pattern).split('.');
  return levels.some((level) => level !== USER_PLACEHOLDER && level.includes(USER_PLACEHOLDER));
}

/** Returns the pattern with the level in the place of each `{user}`. */
export function withUserLevel(pattern: string, level: string): string {
  return pattern.replaceAll(USER_PLACEHOLDER, () => level);
}
