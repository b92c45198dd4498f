import type { PermissionRule } from './permission-rules.ts';

/** A group of a user that `permissions` name in another case. Those permissions do not apply to the user. */
export interface MisspelledGroup {
  /** As the directory or the token spells it. */
  readonly group: string;
  /** As `permissions` spell it. */
  readonly written: string;
}

/** Finds the names in `permissions` that differ only in case from one of the user's groups. */
export function findMisspelledGroups(
  groups: readonly string[],
  permissions: readonly PermissionRule[] | null,
): readonly MisspelledGroup[] {
  const own = new Set(groups);
  const byLowerCase = new Map(groups.map((group) => [group.toLowerCase(), group]));
  const names = (permissions ?? []).flatMap(({ read, write, create, watch, admin }) =>
    [read, write, create ?? [], watch ?? [], admin].flat(),
  );
  return [...new Set(names)].flatMap((written) => {
    const group = byLowerCase.get(written.toLowerCase());
    return group === undefined || own.has(written) ? [] : [{ group, written }];
  });
}

export function explainMisspelledGroup({ group, written }: MisspelledGroup): string {
  return `\`permissions\` name the group ${written}, which differs in case from the user's group ${group}: write ${group} there`;
}
