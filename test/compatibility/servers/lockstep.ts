import { ProcessCluster } from '../../harness/process-cluster.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { comparedExchanges } from '../behaviours/exchanges.ts';
import { lockstepPolicies } from '../behaviours/policies.ts';
import type { RunningServer } from '../server.ts';

const exchanges = Object.entries({ ...comparedExchanges, 'amq.direct': 'direct', 'amq.fanout': 'fanout' });

/** The passcode of the only user is `guest`, as with the other servers. */
const config = `
users:
  - name: guest
    password: scrypt$ln=14,r=8,p=1$XY6Agtp5XC0LQsvdHliqmA$lDtxAcWqyePz6ecEWGny+dqdFIt+jsnRefV+wZvYRUk
exchanges: ${JSON.stringify(exchanges.map(([name, type]) => ({ name, type })))}
destinations: ${JSON.stringify(lockstepPolicies)}
`;

/** Starts a broker with one node and its own data directory. */
export async function startLockstep(): Promise<RunningServer> {
  const cluster = await ProcessCluster.start({ nodes: 1, config, login: 'guest:guest' });
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error('a cluster of one has a node');
  const markers = await RawClient.open(node.stompPort);
  markers.say('CONNECT\naccept-version:1.2\nhost:localhost\nlogin:guest\npasscode:guest\n\n\0');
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
    host: 'localhost',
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
