import { formatAddress } from '@lockstep/kernel';
import type { Logger } from '@lockstep/kernel';
import type { MemberDirectory } from './member-directory.ts';

/**
 * Tells the operator, at the start of a node, where `cluster.members` differs from the members and addresses in the log.
 * The log wins, so an edit of that list would otherwise be ignored in silence.
 */
export function logConfiguredDifferences(directory: MemberDirectory, log: Logger): void {
  const { node, configured } = directory.options;
  const members = directory.members.map(({ id }) => id);
  const listed = configured.map(({ id }) => id);
  if (listed.length !== members.length || !listed.every((id) => members.includes(id))) {
    // Two differences are normal. A file lists only this node if the node has founded the cluster by itself, and an
    // operator has added the others since. And the files at one site need not list the members of a standby site.
    const listsOnlyThisNode = listed.length === 1 && listed[0] === node;
    const hasStandby = directory.members.some(({ part }) => part === 'standby');
    const tell = listsOnlyThisNode || hasStandby ? log.info : log.warn;
    tell(
      `the configuration lists the members ${listed.join(', ')}, but the cluster has ${members.join(', ')}: the configured list is ignored`,
    );
  }
  for (const { id, address } of configured) {
    const logged = directory.configuration?.addresses[id];
    if (logged === undefined || logged === formatAddress(address)) continue;
    // The only member of a cluster needs no warning: no other node uses its logged address, and
    // `findOwnAddressCorrection` replaces that address with the configured one.
    if (id === node && members.length === 1) continue;
    log.warn(
      `the configuration gives node ${id} the address ${formatAddress(address)}, but the cluster uses ${logged}: the configured address is ignored`,
    );
  }
  const unknown = directory.members.filter(({ id, address }) => id !== node && address === null).map(({ id }) => id);
  if (unknown.length > 0) log.warn(`no address is known for ${unknown.join(', ')}: this node can't reach them`);
}
