import { isClientDestination } from '../../model/destinations/client-id.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { AttachedConsumer, ConsumerRequest } from '../../protocol/messages.ts';
import type { AttachedNode } from '../nodes/attached-node.ts';
import { clientIdInUse } from '../../model/refusals.ts';
import type { MasterContext } from '../master-context.ts';

/**
 * Grants each client-id to one connection in the whole logical broker. To nodes and registrations, a client-id is a
 * queue without messages whose consumer is the owner. A new master therefore learns the owners as it learns the
 * consumers of queues.
 *
 * A second client is refused if its login differs, or if the owner's node answers that its client is connected. Before
 * it answers, the owner's node checks the connection, and closes it if the client's machine does not respond. The
 * second client waits meanwhile. It gets the client-id if the owner goes away, unless the second client's own node has
 * given up waiting by then.
 *
 * Invariant: at most one consumer of a client-id is in `#owners`.
 */
export class ClientIds {
  readonly #context: MasterContext;
  /** The consumers that own their client-ids. The set is weak, so a consumer that has left needs no removal. */
  readonly #owners = new WeakSet<DispatchConsumer>();
  /** The consumers that have asked for a client-id and have no answer yet, oldest first. */
  readonly #claims = new Set<DispatchConsumer>();
  /** The login of each owner and claim. */
  readonly #logins = new WeakMap<DispatchConsumer, ConsumerRequest['login']>();

  constructor(context: MasterContext) {
    this.#context = context;
  }

  /** Asks for the client-id of this consumer. Its node gets the answer later, in a `subscribed` message. */
  claim(consumer: DispatchConsumer, login: ConsumerRequest['login']): void {
    this.#logins.set(consumer, login);
    this.#claims.add(consumer);
    this.#context.scheduler.wake(this);
    this.#checkOwner(destinationOf(consumer));
  }

  /**
   * Restores the owners that a node reports when it attaches. Another client may have obtained the client-id while the
   * node was detached; the reported owner is then refused.
   */
  resume({ consumers }: AttachedNode, attached: readonly AttachedConsumer[]): void {
    for (const { consumer: key, destination, prefetchMessages, login } of attached) {
      const consumer = isClientDestination(destination) ? consumers.get(key) : undefined;
      // A node reports a consumer without a prefetch window if that consumer is leaving. Its client is giving the
      // client-id up, and must not keep it from another client.
      const isLeaving = prefetchMessages === 0;
      if (consumer === undefined || isLeaving) continue;
      this.#logins.set(consumer, login);
      const owner = this.#ownerOf(destination);
      if (owner === undefined) this.#owners.add(consumer);
      else if (owner !== consumer) this.#refuse(consumer);
    }
  }

  /**
   * Call it when the owner's node has answered that its client is connected. Refuses all other claims of that
   * client-id.
   */
  confirmOwner(consumer: DispatchConsumer): void {
    const name = destinationOf(consumer);
    if (this.#ownerOf(name) !== consumer) return;
    for (const claim of this.#claims) if (destinationOf(claim) === name) this.#refuse(claim);
  }

  get hasWork(): boolean {
    return this.#claims.size > 0;
  }

  /** Grants free client-ids. */
  flush(): void {
    for (const claim of this.#claims) {
      const name = destinationOf(claim);
      if (claim.isGone) this.#claims.delete(claim);
      else if (this.#mayGrant(claim, name)) {
        this.#claims.delete(claim);
        this.#owners.add(claim);
        this.#context.connections
          .of(claim.receiver.node)
          .send({ type: 'subscribed', consumer: claim.key, refusal: null });
        this.#checkOwner(name);
      }
    }
  }

  /**
   * A client-id is granted under the conditions under which a queue would deliver a message, so that no two masters
   * grant it to different clients.
   */
  #mayGrant(claim: DispatchConsumer, name: string): boolean {
    // The claim's node is attached, and the log has its registration. So the next master will wait for that node.
    const isRegistered = claim.getsDeliveries;
    // `canDispatch`: no node that has yet to attach to this master may have the owner.
    return isRegistered && this.#ownerOf(name) === undefined && this.#context.dispatcher.canDispatch(name);
  }

  #ownerOf(name: string): DispatchConsumer | undefined {
    for (const consumer of this.#context.dispatcher.consumersOf(name)) if (this.#owners.has(consumer)) return consumer;
    return undefined;
  }

  /** Asks the owner's node whether its client is connected, if another client claims the client-id. */
  #checkOwner(name: string): void {
    const owner = this.#ownerOf(name);
    if (owner?.receiver.isAttached !== true) return;
    let isContested = false;
    for (const claim of this.#claims) {
      if (destinationOf(claim) !== name) continue;
      if (this.#logins.get(claim) === this.#logins.get(owner)) isContested = true;
      else this.#refuse(claim);
    }
    if (isContested) this.#context.connections.of(owner.receiver.node).send({ type: 'contested', consumer: owner.key });
  }

  #refuse(consumer: DispatchConsumer): void {
    this.#claims.delete(consumer);
    const refusal = clientIdInUse(destinationOf(consumer));
    this.#context.connections.of(consumer.receiver.node).send({ type: 'subscribed', consumer: consumer.key, refusal });
    this.#context.consumers.unsubscribe(consumer.receiver as AttachedNode, consumer.key);
  }
}

function destinationOf({ dispatch }: DispatchConsumer): string {
  return dispatch.queue.name;
}
