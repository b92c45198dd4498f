import { shapeOf } from '../law-check.ts';
import type { LawCheck, Peer, QueueState, Scene } from '../law-check.ts';
import { isGranted } from './grants.ts';

/**
 * Checks who has replaced or removed a message by its key. If such a frame creates a schedule, it can take effect much
 * later.
 */
export function checkRemovals(scene: Scene): LawCheck {
  const attempts: { readonly peer: Peer; readonly step: number }[] = [];

  const isPermitted = (broker: string, { host, name }: QueueState): boolean =>
    attempts.some(
      ({ peer, step }) =>
        peer.broker === broker &&
        peer.host === host &&
        isGranted(scene, peer, (rights) => rights.may('read', host, name) && rights.may('write', host, name), step),
    );

  return {
    sent(peer, { step, headers }) {
      if (/^(?:replace|remove)$/.test(headers['lockstep-key-action'] ?? '')) attempts.push({ peer, step });
    },
    stepEnded() {
      for (const broker of scene.brokers) {
        const { before, after } = scene.queues(broker);
        for (const [name, queue] of after ?? []) {
          const hasGrown = queue.outdated > (before?.get(name)?.outdated ?? 0);
          if (!hasGrown || !queue.name.startsWith('/queue/') || isPermitted(broker, queue)) continue;
          scene.report({
            rule: 'replacing or removing a message needs `read` and `write`',
            shape: shapeOf(queue.name),
            detail: `${queue.name} has ${queue.outdated} outdated messages`,
          });
        }
      }
    },
  };
}
