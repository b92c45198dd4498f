import type { Steps } from '@lockstep/kernel';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { AwaitedNodes } from './awaited-nodes.ts';
import { lookupCost } from './follow-ups.ts';
import type { FollowUps } from './follow-ups.ts';

/** The key in `FollowUps` of work that concerns no single node. No node has this name. */
const noNode = '';

/**
 * After a change of master, a queue waits for the nodes that may hold its messages (`AwaitedNodes`). This class wakes
 * the queue at each event that may let it deliver again. The queue itself then checks whether it still has to wait.
 */
export class WaitingQueues {
  readonly #awaited: AwaitedNodes;
  readonly #dispatcher: Dispatcher;
  readonly #followUps: FollowUps;

  constructor(awaited: AwaitedNodes, dispatcher: Dispatcher, followUps: FollowUps) {
    this.#awaited = awaited;
    this.#dispatcher = dispatcher;
    this.#followUps = followUps;
  }

  /** Call it when all awaited nodes are silent. Queues then deliver the messages that these nodes cannot hold. */
  beginEarlyDeliveries(): void {
    if (this.#awaited.areSilent) return;
    this.#awaited.areSilent = true;
    this.#followUps.add(noNode, this.#wakeAll(this.#awaited.queuesWithReattachedConsumers));
  }

  /**
   * The node with this epoch has reported which messages it holds, or its lease has expired, so its queues stop waiting
   * for it. False: no queue has waited for that node.
   */
  *stopAwaiting(epoch: number): Steps<boolean> {
    const node = this.#awaited.find(epoch);
    if (node === undefined) return false;
    this.#awaited.delete(epoch);
    yield* this.#wakeAll(node.registrations);
    return true;
  }

  /**
   * The log has applied a change of a registration for the queue. `stopAwaiting` wakes the queues of a node over several
   * turns, and would miss a queue whose registration is removed in the meantime.
   */
  handleRegistered(queue: string): void {
    if (!this.#followUps.isEmpty || !this.#awaited.isEmpty) this.#dispatcher.resumeQueue(queue);
  }

  *#wakeAll(queues: Iterable<string>): Steps {
    for (const queue of queues) {
      this.#dispatcher.resumeQueue(queue);
      yield lookupCost;
    }
  }
}
