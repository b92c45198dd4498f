import { ProcessCluster } from '../../harness/process-cluster.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { comparedExchanges } from '../behaviours/exchanges.ts';
import { lockstepPolicies } from '../behaviours/policies.ts';
import type { RunningServer } from '../server.ts';

const exchanges = Object.entries({ ...comparedExchanges, 'amq.direct': 'direct', 'amq.fanout': 'fanout' });

/** The passcode of the only user is `guest`, as with the other servers. */
const configOf = (more: { readonly host?: string }, virtualHosts: readonly string[]): string => `
users:
  - name: guest
    password: scrypt$ln=14,r=8,p=1$XY6Agtp5XC0LQsvdHliqmA$lDtxAcWqyePz6ecEWGny+dqdFIt+jsnRefV+wZvYRUk
exchanges: ${JSON.stringify(exchanges.map(([name, type]) => ({ ...more, name, type })))}
destinations: ${JSON.stringify(lockstepPolicies.map((policy) => ({ ...more, ...policy })))}
${virtualHosts.length === 0 ? '' : `hosts: [localhost]\nvirtualHosts: ${JSON.stringify(virtualHosts.map((name) => ({ name, groups: ['*'] })))}`}
`;

/** Starts a broker with one node and its own data directory. Clients use the first of `virtualHosts`, if there is one. */
export async function startLockstep(virtualHosts: readonly string[] = []): Promise<RunningServer> {
  const [host] = virtualHosts;
  const config = configOf(host === undefined ? {} : { host }, virtualHosts);
  const cluster = await ProcessCluster.start({ nodes: 1, config, login: 'guest:guest' });
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error('a cluster of one has a node');
  const markers = await RawClient.open(node.stompPort);
  markers.say(`CONNECT\naccept-version:1.2\nhost:${host ?? 'localhost'}\nlogin:guest\npasscode:guest\n\n\0`);
  markers.say('SUBSCRIBE\nid:0\ndestination:/queue/markers\n\n\0');
  let sent = 0;
  const passMarker = async (): Promise<void> => {
    const [marker, from] = [String(++sent), markers.frames.length];
    markers.say(`SEND\ndestination:/queue/markers\n\n${marker}\0`);
    await markers.frameWhere('the marker', ({ body }) => body.toString() === marker, from);
  };
  return {
    name: 'Lockstep',
    port: node.stompPort,
    host: host ?? 'localhost',
    login: 'guest',
    passcode: 'guest',
    patienceMs: 60_000,
    passMarker,
    stop: async () => {
      markers.drop();
      await cluster.stop();
    },
  };
}
