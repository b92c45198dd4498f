import type { NodeId } from '@lockstep/kernel';
import { explainLevelRefusal } from '../levels.ts';
import { keptPosition } from '../standby/takeover-notice.ts';
import type { PeerHello, LocalIdentity, HelloRefusal } from './peer-hello.ts';

/**
 * Decides whether this node accepts an authenticated node as its peer. Null: it does.
 * @param names those in its certificate; null without TLS.
 * @param expected the node that this node dialled; null for incoming connections.
 */
export function validateHello(
  hello: PeerHello,
  names: readonly string[] | null,
  expected: NodeId | null,
  local: LocalIdentity,
  isPeer: boolean,
): HelloRefusal | null {
  if (hello.broker !== local.broker) {
    return { code: 'broker', text: `it belongs to the logical broker ${hello.broker}, this node to ${local.broker}` };
  }
  if (names !== null && !certifies(names, hello.broker, hello.node)) {
    const certificateNames = names.length === 0 ? 'no name' : names.join(', ');
    const text = `it identifies itself as node ${hello.node}, but its certificate is for ${certificateNames.slice(0, 120)}`;
    return { code: 'certificate', text };
  }
  const replaced = refuseReplaced(hello, local);
  if (replaced !== null) return replaced;
  if (expected !== null && hello.node !== expected) {
    return { code: 'node', text: `it is node ${hello.node}, but node ${expected} is expected at this address` };
  }
  if (!isPeer) return refuseNonMember(hello, local);
  const levels = explainLevelRefusal(hello.levels, local.levels, local.level);
  if (levels !== null) return { code: 'version', text: levels };
  const bothFounded = hello.state === 'founded' && local.state === 'founded';
  if (bothFounded && hello.clusterId !== local.clusterId) {
    return {
      code: 'cluster',
      text: `it belongs to the cluster ${hello.clusterId ?? ''}, this node to ${local.clusterId ?? ''}: keep the data of both, and see \`lockstep alarms\`; \`lockstep restore\` brings back what only one of them has`,
    };
  }
  return null;
}

/** A node whose cluster a takeover has replaced has no peers, whichever of the two sides knows of it. */
function refuseReplaced(hello: PeerHello, local: LocalIdentity): HelloRefusal | null {
  const notices = [hello.takeover, local.takeover];
  const replaced = [hello, local].find(({ clusterId }) => notices.some((one) => keptPosition(one, clusterId) !== null));
  if (replaced === undefined) return null;
  return { code: 'cluster', text: `node ${replaced.node} belongs to a cluster that a takeover has replaced` };
}

function refuseNonMember({ node, clusterId, state }: PeerHello, local: LocalIdentity): HelloRefusal {
  if (node === local.node) {
    const text = `it has this node's id, ${node}: two processes run as the same node, and one must be stopped`;
    return { code: 'node', text };
  }
  if (local.state === 'founded' && state === 'founded' && clusterId === local.clusterId) {
    return { code: 'removed', text: `node ${node} is no longer a member of the cluster` };
  }
  const hint = local.state === 'founded' ? `: add it with \`lockstep members add ${node}=HOST:PORT\`` : '';
  return { code: 'node', text: `${node} is not a member of the cluster${hint}` };
}

const scheme = 'URI:lockstep://';

/**
 * Tells whether a certificate is valid for this node. If it has URIs of the form `lockstep://BROKER/NODE`, it is valid
 * for those nodes only, so that several logical brokers can share a certificate authority. Otherwise it is valid for
 * the node whose id is its common name or one of its DNS names.
 */
export function certifies(names: readonly string[], broker: string, node: string): boolean {
  const nodeUris = names.filter((name) => name.startsWith(scheme));
  if (nodeUris.length > 0) return nodeUris.includes(`${scheme}${broker}/${node}`);
  return names.includes(`CN:${node}`) || names.includes(`DNS:${node}`);
}
