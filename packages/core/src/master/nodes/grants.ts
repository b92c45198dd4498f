import type { EmptyReason } from '../../model/pulls.ts';
import type { Consumer, OpenGrant } from '../dispatch/consumer.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { PullWindow } from '../dispatch/shared-prefetch-windows.ts';
import type { MasterPart } from '../master-events.ts';
import type { MasterPorts } from '../master-ports.ts';
import type { AttachedNode } from './attached-node.ts';

/** A node's permission to deliver one message to a pulling subscription. */
class Grant implements OpenGrant {
  readonly node: AttachedNode;
  readonly window: PullWindow;
  /** Once the node has asked for an answer: the last position that was proposed by then. */
  proposedThrough = 0;
  /** The consumers that may still find a message; null: the search for the answer has not begun. */
  searching: Set<DispatchConsumer> | null = null;
  /** Why a consumer was held back although its queue has ready messages; null: none was. */
  reason: EmptyReason | null = null;

  constructor(node: AttachedNode, window: PullWindow) {
    this.node = node;
    this.window = window;
  }

  get isOpen(): boolean {
    return this.window.grant === this;
  }

  end(): void {
    this.node.grants.delete(this.window.key);
    this.window.endGrant();
  }

  noteNothingFound(consumer: Consumer): void {
    const searcher = consumer as DispatchConsumer;
    // A search that has left out the messages which an awaited node may hold does not show that there are none.
    if (!searcher.dispatch.picker.passesOver) this.searching?.delete(searcher);
  }
}

/**
 * The grants of all nodes (ADR 0066). The dispatcher uses a grant like a window with room for one message. This class
 * decides when the master may answer that it has none. Three things must have happened, in this order:
 *
 * 1. The log has applied all that was proposed before the node asked, such as a SEND or a NACK of the same client.
 * 2. Each consumer of the subscription has searched its queue in vain, or is held back for an `EmptyReason`. Everything
 *    else that stops a queue is waited for: a spent budget, a record on disk, a registration, the dispatch range, an
 *    absent node or link.
 * 3. The master may dispatch, which it does only while a majority answers it.
 */
export class Grants implements MasterPart {
  readonly #ports: MasterPorts;
  readonly #dispatcher: Dispatcher;
  readonly #isJoining: (node: AttachedNode, pull: number) => boolean;
  /** The grants for which a node has asked for an answer. Some may have been used since. */
  readonly ending: Set<Grant> = new Set();

  /** `isJoining`: whether a consumer of that subscription still waits to be accepted. */
  constructor(ports: MasterPorts, dispatcher: Dispatcher, isJoining: (node: AttachedNode, pull: number) => boolean) {
    this.#ports = ports;
    this.#dispatcher = dispatcher;
    this.#isJoining = isJoining;
  }

  open(node: AttachedNode, pull: number): void {
    if (node.grants.has(pull)) return;
    const grant = new Grant(node, this.#dispatcher.pullWindowOf(node, pull));
    node.grants.set(pull, grant);
    grant.window.openGrant(grant);
  }

  /** Handles `endGrant`: the pull will wait no longer, and needs a message or the answer that there is none. */
  askForAnswer(node: AttachedNode, pull: number): void {
    const grant = node.grants.get(pull);
    if (!(grant instanceof Grant)) return;
    grant.proposedThrough = this.#ports.proposer.position;
    this.ending.add(grant);
    this.#ports.scheduler.wake(this);
  }

  get hasWork(): boolean {
    return this.ending.size > 0;
  }

  /** Begins the searches that the dispatch of this turn carries out. */
  flush(): void {
    for (const grant of this.ending) {
      if (!grant.isOpen || grant.searching !== null || this.#ports.state.applied < grant.proposedThrough) continue;
      if (this.#isJoining(grant.node, grant.window.key)) continue;
      grant.searching = new Set([...grant.window.consumers].filter(hasReadyMessages));
      for (const consumer of grant.searching) consumer.dispatch.line.handleCapacity(consumer);
    }
  }

  /** Call it after the dispatch of a turn. */
  answer(): void {
    for (const grant of this.ending) {
      if (grant.isOpen && this.#hasSearched(grant)) {
        const { node, window, reason } = grant;
        grant.end();
        node.notify({
          type: 'grantEnded',
          pull: window.key,
          applied: this.#ports.state.applied,
          isEmpty: true,
          reason,
        });
      }
      if (!grant.isOpen) this.ending.delete(grant);
    }
  }

  /** True if no consumer of the grant can find a message. It removes those from `searching` for which that is known. */
  #hasSearched(grant: Grant): boolean {
    if (grant.searching === null) return false;
    for (const consumer of grant.searching) {
      if (hasReadyMessages(consumer) && !this.#dispatcher.isStream(consumer.dispatch.queue)) {
        const reason = this.#findReason(consumer, grant.window);
        if (reason === null && !isDry(consumer)) return false;
        grant.reason ??= reason;
      }
      grant.searching.delete(consumer);
    }
    return true;
  }

  /** Returns what keeps the consumer from getting a ready message, if the pull must not wait for that to end. */
  #findReason(consumer: DispatchConsumer, window: PullWindow): EmptyReason | null {
    const { queue, line, limit, inFlight, exclusive } = consumer.dispatch;
    if (queue.paused) return 'paused';
    if (window.pausedFor !== null || line.isRationed(consumer)) return 'held';
    if (window.isFrozen) return 'memory';
    const reached = limit?.findReached(inFlight.unacknowledged);
    if (reached) return reached.policy === 'rateLimit' ? 'rate-limit' : 'max-unacknowledged';
    return exclusive.waitsForOther(consumer) ? 'standby' : null;
  }
}

/** A queue in which no consumer can find anything does not search for each of them. */
function isDry({ dispatch: { picker } }: DispatchConsumer): boolean {
  return picker.isDry && !picker.passesOver;
}

function hasReadyMessages({ dispatch, isGone, isClosing }: DispatchConsumer): boolean {
  return !isGone && !isClosing && dispatch.queue.list.length > dispatch.inFlight.count;
}
