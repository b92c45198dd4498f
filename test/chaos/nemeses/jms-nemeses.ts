import { setTimeout as pause } from 'node:timers/promises';

import type { LockstepSystem } from '../systems/cluster.ts';
import { pauseBetween, pickNode } from './nemesis.ts';
import type { Nemesis } from './nemesis.ts';

/** A long garbage collection. The client's own inactivity limit is 30 s. */
export const clientPauseMs = 20_000;

/** The further faults of runs with JMS clients. */
export const jmsNemeses: Readonly<Record<string, Nemesis<LockstepSystem>>> = {
  pause: async ({ system }) => {
    const { java } = system.jms!;
    java.signal('SIGSTOP');
    await pause(clientPauseMs);
    java.signal('SIGCONT');
    return 'SIGSTOP of the JMS clients';
  },
  hang: async (arena) => {
    const node = await pickNode(arena);
    node.signal('SIGSTOP');
    // JMS clients leave the node within 15 s. It then wakes up with commands that they have repeated elsewhere.
    await pauseBetween(arena.random, 16_000, 19_000);
    node.signal('SIGCONT');
    return `SIGSTOP of ${node.id} until its JMS clients have left`;
  },
  rolling: async ({ system }) => {
    for (const node of system.nodes) {
      await node.kill('SIGTERM');
      await node.start();
      await system.cluster.settled();
    }
    return 'restart of each node in turn';
  },
};
