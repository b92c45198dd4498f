import { Authority, clientLogin, freePorts, ProcessCluster, program } from '@lockstep/test/harness';
import type { Launch } from '@lockstep/test/harness';

import { lockstepDialect } from '../scenario.ts';
import { traceOptions } from '../trace/start-trace.ts';
import type { SystemPlan } from './system.ts';

/**
 * The default configuration, with two exceptions: higher limits, because some scenarios exceed the defaults on one
 * connection, and a longer election timeout, which a busy machine must not reach.
 */
export const benchConfig: string = `limits: { subscriptions: 100000, connections: 20000 }
journal: { hardLimitBytes: 64GiB }
cluster: { electionMs: 10s }
`;

/** The value of `ProcessClusterOptions.secured` for each set-up. */
export const setups = { plain: false, 'node-tls': 'nodes', secured: true } as const;
export type Setup = keyof typeof setups;

/** A build of Lockstep, with its own client. */
export interface LockstepBuild {
  readonly product: string;
  /** Its `lockstep.js`. */
  readonly program: string;
}

export const workingTree: LockstepBuild = { product: 'Lockstep', program };

function traced(build: LockstepBuild): Launch {
  return { build: build.program, nodeOptions: traceOptions() };
}

/** `more`: further lines of the configuration. */
export function lockstep(
  nodes: number,
  setup: Setup = 'plain',
  build: LockstepBuild = workingTree,
  more: string = '',
): SystemPlan {
  const name = `${build.product}, ${nodes === 1 ? 'one node' : `${nodes} nodes`}${setup === 'plain' ? '' : `, ${setup}`}`;
  return {
    name,
    nodes,
    start: async () => {
      const cluster = await ProcessCluster.start({
        nodes,
        config: benchConfig + more,
        secured: setups[setup],
        launch: traced(build),
      });
      await cluster.settled();
      const { ca } = cluster;
      const login = ca === undefined ? '' : `login:${clientLogin.login}\npasscode:${clientLogin.passcode}\n`;
      return {
        name,
        dialect: { ...lockstepDialect, connect: `${lockstepDialect.connect}${login}`, ca },
        nodes: cluster.nodes,
        master: async () => cluster.settled(),
        slave: async () => {
          const master = await cluster.settled();
          return cluster.nodes.find((node) => node !== master);
        },
        stop: async () => cluster.stop(),
      };
    },
  };
}

/** One node that also listens for WebSocket with TLS. */
export function lockstepForBrowsers(build: LockstepBuild): SystemPlan {
  const name = `${build.product}, one node`;
  return {
    name,
    nodes: 1,
    start: async () => {
      const cluster = await ProcessCluster.prepare({ nodes: 1, launch: traced(build) });
      const [node, authority] = [cluster.nodes[0]!, await Authority.create('authority')];
      const { cert, key } = await authority.certify(cluster.directory, 'bench');
      const [tlsPort = 0] = await freePorts(1);
      await cluster.configure(`${benchConfig}tls: ${JSON.stringify({ cert, key })}
listeners: [{ stomp: 127.0.0.1:${node.stompPort} }, { ws: 127.0.0.1:${node.wsPort} }, { wss: 127.0.0.1:${tlsPort} }]
admin: { listen: 127.0.0.1:${node.adminPort} }
`);
      cluster.revive(node, [], true);
      await cluster.settled();
      const webSockets = { port: node.wsPort, tlsPort, ca: authority.cert };
      return {
        name,
        dialect: lockstepDialect,
        nodes: [node],
        webSockets,
        stop: async () => cluster.stop(),
      };
    },
  };
}
