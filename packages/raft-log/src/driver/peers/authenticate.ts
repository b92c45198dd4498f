import type { Connection } from '@lockstep/kernel';
import type { PeerPorts } from './handshake-run.ts';
import type { PeerHello, HelloRefusal } from './peer-hello.ts';

/**
 * Checks that a node that knows the secret belongs to this broker, and is the node that it claims to be. Null: it is.
 */
export function authenticate(
  hello: PeerHello,
  connection: Connection,
  ports: Pick<PeerPorts, 'local' | 'tls'>,
): HelloRefusal | null {
  const local = ports.local();
  const names = ports.tls === null ? null : (connection.certifiedNames ?? []);
  if (hello.broker !== local.broker) {
    return { code: 'broker', text: `it belongs to the logical broker ${hello.broker}, this node to ${local.broker}` };
  }
  if (names !== null && !certifies(names, hello.broker, hello.node)) {
    const certificateNames = names.length === 0 ? 'no name' : names.join(', ');
    const text = `it identifies itself as node ${hello.node}, but its certificate is for ${certificateNames.slice(0, 120)}`;
    return { code: 'certificate', text };
  }
  return null;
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
