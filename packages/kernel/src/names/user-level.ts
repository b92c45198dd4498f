/**
 * Returns the level of a destination that `{user}` in a permission stands for, as in `/topic/user.${levelOfUser(name)}`.
 * It is one level and no wildcard, and different names have different levels.
 */
export function levelOfUser(name: string): string {
  return name.replace(/[.,*>#_\p{Cc}]/gu, (character) => `_${character.charCodeAt(0).toString(16).padStart(2, '0')}`);
}
