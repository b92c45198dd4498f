import { compareNames, RecentMap } from '@lockstep/kernel';
import { groupKeyOf } from '../../state/messages/message-traits.ts';
import type { EdgeSession, SessionSubscribeRequest } from '../sessions/edge-session.ts';

const rememberedMax = 4096;

/** Whose turn it is among the queues of one pulling subscription. */
export interface PullTurn {
  /** Returns the queues in the order in which they should be asked: that of the latest message comes last. */
  arrange(queues: readonly string[]): readonly string[];
  noteMessage(queue: string): void;
}

/**
 * The queues of one subscription take turns. Many clients subscribe anew for each pull, and would always get a message
 * of the first queue. So a new subscription goes on where the same request has stopped: that of its own session, or
 * else that of any session of this node.
 */
export class PullTurns {
  /** The queue of the latest message, by a hash of the request. A collision only changes whose turn it is. */
  readonly #latest = new RecentMap<number, string>(rememberedMax);

  of(session: EdgeSession, { destination, attributes }: SessionSubscribeRequest): PullTurn {
    const shared = groupKeyOf(`${destination}\n${attributes?.selector ?? ''}`, 0);
    const own = groupKeyOf(`${shared} ${session.key}`, 0);
    return {
      arrange: (queues) => startAfter(queues, this.#latest.get(own) ?? this.#latest.get(shared)),
      noteMessage: (queue) => void this.#latest.set(own, queue).set(shared, queue),
    };
  }
}

function startAfter(queues: readonly string[], latest: string | undefined): readonly string[] {
  if (latest === undefined) return queues;
  // A pattern yields its queues sorted by name, and leaves out one that has become empty.
  const start = queues.indexOf(latest) + 1 || queues.findIndex((queue) => compareNames(queue, latest) > 0);
  return start <= 0 ? queues : queues.slice(start).concat(queues.slice(0, start));
}
