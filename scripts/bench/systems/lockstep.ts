import { clientLogin, ProcessCluster } from '@lockstep/test/harness';

import { lockstepDialect } from '../scenario.ts';
import type { SystemPlan } from './system.ts';

/** Defaults, except limits that some scenarios exceed on one connection, and the election timeout, which a busy machine must not reach. */
const config = `limits: { subscriptions: 100000, connections: 20000 }
journal: { hardLimitBytes: 64GiB }
cluster: { electionMs: 10s }
`;

/** The value of `ProcessClusterOptions.secured` for each set-up. */
export const setups = { plain: false, 'node-tls': 'nodes', secured: true } as const;
export type Setup = keyof typeof setups;

export function lockstep(nodes: number, setup: Setup = 'plain'): SystemPlan {
  const name = `Lockstep, ${nodes === 1 ? 'one node' : `${nodes} nodes`}${setup === 'plain' ? '' : `, ${setup}`}`;
  return {
    name,
    nodes,
    start: async () => {
      const cluster = await ProcessCluster.start({ nodes, config, secured: setups[setup] });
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
