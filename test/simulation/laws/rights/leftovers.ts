import { shapeOf } from '../law-check.ts';
import type { LawCheck, Scene } from '../law-check.ts';
import { ordinaryUser } from '../run.ts';

/** The broker keeps some things for two seconds after their last client has left. */
export const goneAfterMs = 2500;

/** Refusals that follow from the frame and the settings alone. Leaving them out only saves replays. */
const ofFrameAlone = /: (?:bad |no such kind|a wildcard|no access to virtual host|to an advisory|queue argument)|is not supported|maxConnections/;

/** Whether a user is refused because of other users who have long left. */
export function checkLeftovers(scene: Scene): LawCheck {
  /** When each wild user last had a connection. */
  const presentMs = new Map<string, number>();
  return {
    stepEnded(_step, actor) {
      for (const { user } of [...scene.peers.filter(({ isOpen }) => isOpen), ...(actor ? [actor] : [])])
        if (user !== ordinaryUser) presentMs.set(user, scene.nowMs);
    },
    received({ user }, { command, headers: { message = '' } }) {
      if (command !== 'ERROR' || user === ordinaryUser || ofFrameAlone.test(message)) return;
      if ([...presentMs].some(([other, ms]) => other !== user && scene.nowMs - ms < goneAfterMs)) return;
      const { steps, clients } = scene.run;
      const ofOthers = steps
        .slice(0, scene.step)
        .flatMap((step, index) => (step.kind === 'frame' && clients[step.client]?.user !== user ? [index] : []));
      // Without the others, a placeholder would stand for something else.
      if (ofOthers.length === 0 || /\{(?:own|seen|queue) /.test(JSON.stringify(steps[scene.step]))) return;
      scene.report({
        rule: 'nobody leaves something behind that shuts another user out',
        shape: shapeOf(message.replace(/\S*\/\S*/g, 'D')),
        detail: `${user} is refused, but not without the earlier frames of other users: ${message}`,
        cause: { steps: ofOthers, subject: user },
      });
    },
  };
}
