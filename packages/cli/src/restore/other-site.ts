import { formatList } from '@lockstep/node';

/** The members of the lost broker. */
interface FormerMembers {
  readonly voters: readonly string[];
  readonly standby?: readonly string[] | undefined;
}

/**
 * Returns the members that must not vote beside the restored `node`, because each receipt would wait for the line
 * between the sites. If that node was a standby member, the sites exchange their roles, as in a takeover.
 */
export function findOtherSite({ voters, standby = [] }: FormerMembers, node: string): readonly string[] {
  const others = standby.filter((id) => !voters.includes(id));
  return others.includes(node) ? voters : others;
}

export function describeOtherSite(otherSite: readonly string[]): readonly string[] {
  if (otherSite.length === 0) return [];
  return [`  other site: ${formatList(otherSite)}; its nodes in \`cluster.members\` join as standby members`];
}
