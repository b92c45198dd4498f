import { isNamedQueue, isSharedSubscription, isTopicBacklog, qualifiedTopicOf } from '@lockstep/kernel';
import { splitComposite } from '../../model/destinations/composite.ts';
import type { Refusal } from '../../model/requests.ts';
import type { Declaration, ScopedDeclaration } from '../../model/declarations.ts';
import { declarationKey, isSameDeclaration } from '../../model/declaration-encoding.ts';
import type { AttachedConsumer, ConsumerRequest, NodeMessage } from '../../protocol/messages.ts';
import type { Cancel } from '../../time/timers.ts';
import type { NetCost } from '../limits/net-cost.ts';
import type { AttachedNode } from '../nodes/attached-node.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import type { EdgeConnection } from '../nodes/edge-connection.ts';
import { durableSubscriptionInUse } from '../../model/refusals.ts';
import type { MasterContext } from '../master-context.ts';

/**
 * How long a request waits for other consumers to leave the queue. A client that reconnects to another node may arrive
 * there before its old node has reported the disconnection.
 */
const graceMs = 500;
/**
 * How long a durable subscriber waits for a consumer at another node, which is usually its own earlier connection. On a
 * slow disk, the last acknowledgements of that connection take longer than `graceMs`. The same time applies to a
 * consumer of an exclusive queue, from the moment at which the detached node of the queue's owner attaches again.
 */
const otherNodeGraceMs = 10_000;

/**
 * A new durable subscription takes two requests: one declares its owner, and the next its binding. The owner is
 * admitted only if the limits leave this much room for a typical binding.
 */
const bindingReserveBytes = 4096;

type Unbind = Extract<NodeMessage, { type: 'unbind' | 'undeclare' }>;

/** A node's request that has not been answered. */
interface Pending {
  readonly connection: EdgeConnection;
  readonly consumerRequest: ConsumerRequest | Unbind;
  /** The consumer's node; null for `unbind`. */
  readonly attachedNode: AttachedNode | null;
  /** The node reported the consumer when it attached. */
  readonly isReattached: boolean;
  /** The grace period has ended: `graceMs` at first, and `otherNodeGraceMs` once `#trySubscribe` has restarted it. */
  isGraceOver: boolean;
  /** `otherNodeGraceMs` has passed since the request arrived. */
  isLongGraceOver: boolean;
  /** Cancels the timer that sets `isGraceOver`. */
  cancelGrace: Cancel;
  /** The node of the exclusive queue's owner was detached when the request was last checked. */
  waitsForNode: boolean;
  /** For a request that declares a stream: the position of the end of the log when the request arrived. */
  arrivedAt?: number;
  /** For the claim of a temporary destination: it has been proposed. */
  isProposed?: boolean;
}

/**
 * Handles the SUBSCRIBEs that need a declaration in the log before their consumer may exist, and the removal of durable
 * subscriptions. Such a SUBSCRIBE binds its queue to a topic, or makes it exclusive, auto-delete or a stream. A node
 * also uses a consumer that never gets messages to store an owner or an expiry (`SessionDeclarations`).
 *
 * A request is decided anew in each turn, from the state alone, until it is answered. For example, a client creates a
 * durable subscription. The first try proposes the binding. The next ones wait while that is in flight. Then a try
 * finds the binding as requested, adds the consumer, and answers the node.
 *
 * A request that other consumers obstruct is not refused at once, because they may be the same client's old connection.
 * It waits for a *grace period*. The timers only set flags in `Pending`, which the next try reads.
 */
export class ConsumerRequests {
  readonly #context: MasterContext;
  readonly #declared: DeclaredQueues;
  /** In order of arrival. Invariant: each request here is unanswered, and its node is attached. */
  #pending: Pending[] = [];
  /**
   * New durable subscriptions for which the limits have refused the declaration of the owner. The request for the
   * binding follows, and is refused too, so that no subscription exists without its owner.
   */
  readonly #refusedOwners = new Map<string, Refusal>();

  constructor(context: MasterContext, declared: DeclaredQueues) {
    this.#declared = declared;
    this.#context = context;
  }

  /**
   * True if the request must go to `subscribe` of this class: it declares or binds its queue, the queue is declared
   * already, or a change of the queue's declaration is in flight.
   */
  mustHandle({ destination, declaration }: ConsumerRequest): boolean {
    if (declaration !== null || this.#declared.isDeclared(destination, null)) return true;
    return isNamedQueue(destination) && this.#context.changes.isInFlight(destination);
  }

  subscribe(connection: EdgeConnection, attachedNode: AttachedNode, consumerRequest: ConsumerRequest): void {
    this.#add(connection, attachedNode, consumerRequest);
  }

  /** Ends a durable subscription or a named temporary destination permanently. */
  unbind(connection: EdgeConnection, consumerRequest: Unbind): void {
    this.#add(connection, null, consumerRequest);
  }

  /**
   * Handles the consumers with which a node attached. A consumer that was not ready (`isReady`) becomes a pending
   * request. A ready consumer with a declaration is confirmed again, because the node may have missed the first answer.
   */
  resume(connection: EdgeConnection, attachedNode: AttachedNode, consumers: readonly AttachedConsumer[]): void {
    for (const consumerRequest of consumers) {
      const { declaration, consumer } = consumerRequest;
      if (!attachedNode.consumers.has(consumer)) this.#add(connection, attachedNode, consumerRequest, true);
      else if (declaration !== null) connection.send({ type: 'subscribed', consumer, refusal: null });
    }
  }

  /** Whether a consumer of the node's pulling subscription with that number waits to be accepted. */
  isJoining(node: AttachedNode, pull: number): boolean {
    return this.#pending.some(
      ({ attachedNode, consumerRequest }) =>
        attachedNode === node && 'consumer' in consumerRequest && consumerRequest.pull === pull,
    );
  }

  /** Drops the request of a consumer that is gone. */
  unsubscribe(attachedNode: AttachedNode, consumer: number): void {
    if (this.#pending.length === 0) return;
    this.#pending = this.#pending.filter(
      (pending) =>
        pending.attachedNode !== attachedNode ||
        !('consumer' in pending.consumerRequest) ||
        pending.consumerRequest.consumer !== consumer,
    );
  }

  /** Drops the requests of a node that has detached or is attaching again. The node repeats them when it attaches. */
  dropRequests(connection: EdgeConnection): void {
    if (this.#pending.length > 0) this.#pending = this.#pending.filter((pending) => pending.connection !== connection);
  }

  /**
   * Whether a consumer that an attaching node reports can be restored at once. That is so if the log already has the
   * declaration that the consumer requests, or if the consumer is leaving and only waits for its last settlements.
   */
  isReady({ destination, prefetchMessages, declaration: wanted }: AttachedConsumer): boolean {
    const isLeaving = prefetchMessages === 0;
    if (isLeaving) return true;
    const declared = this.#declared;
    if (declared.isDeclared(destination, wanted)) return declared.decide(destination, wanted, true) === 'take';
    if (wanted === null) return true;
    if (wanted.kind === 'stream') return false;
    const existing = this.#context.state.declarations.get(destination);
    return existing !== undefined && isSameDeclaration(existing, wanted);
  }

  get hasWork(): boolean {
    return this.#pending.length > 0;
  }

  /** Answers the requests that are ready. */
  flush(): void {
    this.#pending = this.#pending.filter((pending) => !this.#tryToAnswer(pending));
  }

  #add(
    connection: EdgeConnection,
    attachedNode: AttachedNode | null,
    consumerRequest: Pending['consumerRequest'],
    isReattached: boolean = false,
  ): void {
    const pending: Pending = {
      connection,
      attachedNode,
      consumerRequest,
      isReattached,
      isGraceOver: false,
      isLongGraceOver: false,
      cancelGrace() {},
      waitsForNode: false,
    };
    if (this.#tryToAnswer(pending)) return;
    this.#pending.push(pending);
    this.#context.scheduler.wake(this);
    this.#startGrace(pending, graceMs);
    this.#context.timers.after(otherNodeGraceMs, () => {
      pending.isLongGraceOver = true;
    });
  }

  #startGrace(pending: Pending, delayMs: number): void {
    pending.cancelGrace();
    pending.isGraceOver = false;
    pending.cancelGrace = this.#context.timers.after(delayMs, () => {
      pending.isGraceOver = true;
    });
  }

  /** Like all the `#try…` methods, it returns true if it has answered, and false if the request must wait. */
  #tryToAnswer(pending: Pending): boolean {
    const { consumerRequest } = pending;
    return 'consumer' in consumerRequest
      ? this.#trySubscribe(pending, consumerRequest)
      : this.#tryUnbind(pending, consumerRequest);
  }

  /**
   * Passes the request on by the kind of its declaration, and itself handles exclusive and auto-delete queues. The
   * consumer's `destination` is the key of the declaration, which for a binding is the name of its queue.
   */
  #trySubscribe(pending: Pending, consumerRequest: ConsumerRequest): boolean {
    const { destination: queue, declaration: wanted } = consumerRequest;
    const { changes } = this.#context;
    const declared = this.#declared;
    if (changes.isInFlight(queue)) return false;
    if (wanted?.kind === 'stream') return this.#tryStream(pending, consumerRequest, wanted);
    if (wanted?.kind === 'temporary') return this.#tryClaim(pending, consumerRequest, wanted);
    // A user who may not set `x-expires` for this queue still gets its consumer, without the expiry.
    if (wanted?.kind === 'expiry' && !declared.isInScope(wanted.queue, wanted.scope)) {
      this.#answer(pending, consumerRequest, null);
      return true;
    }
    // `DeclaredQueues` decides about exclusive and auto-delete queues. Its answers are: `take` the consumer, `declare`
    // the queue first, `evict` the queue's present owner first, `wait` for the owner's node, or a refusal.
    const isDeclared = declared.isDeclared(queue, wanted);
    if (wanted !== null && !isDeclared) return this.#tryBinding(pending, consumerRequest, wanted);
    const answer = isDeclared ? declared.decide(queue, wanted, pending.isReattached) : 'take';
    if (answer === 'evict') {
      declared.evict(queue);
      return false;
    }
    // This request has waited for the detached node of the queue's owner, and that node has attached again. Often the
    // owner itself has reconnected elsewhere and made this request, and the old node is about to report that the
    // owner's old connection has ended. So the grace period starts again.
    if (pending.waitsForNode && answer !== 'wait') this.#startGrace(pending, otherNodeGraceMs);
    pending.waitsForNode = answer === 'wait';
    const isRefusal = typeof answer === 'object';
    if (answer === 'wait' || (isRefusal && !pending.isGraceOver)) return false;
    if (answer === 'declare') return wanted !== null && this.#declare(pending, consumerRequest, wanted);
    this.#answer(pending, consumerRequest, answer === 'take' ? null : answer);
    return true;
  }

  /**
   * Handles the claim of a named temporary destination. The last claim wins, so each is proposed only once: a repetition
   * would take the name back from a later one.
   */
  #tryClaim(pending: Pending, consumerRequest: ConsumerRequest, wanted: Declaration<'temporary'>): boolean {
    const { changes, state } = this.#context;
    const key = consumerRequest.destination;
    const existing = state.declarations.get(key);
    if (pending.isProposed === true || (existing !== undefined && isSameDeclaration(existing, wanted))) {
      // The node ends this consumer at once, so it needs no queue here.
      pending.connection.send({ type: 'subscribed', consumer: consumerRequest.consumer, refusal: null });
      return true;
    }
    const isRefused = this.#declare(pending, consumerRequest, wanted);
    pending.isProposed = changes.isInFlight(key);
    return isRefused;
  }

  /** Handles a consumer that only declares a stream. */
  #tryStream(
    pending: Pending,
    consumerRequest: ConsumerRequest,
    wanted: ScopedDeclaration & Declaration<'stream'>,
  ): boolean {
    const { changes, state, proposer } = this.#context;
    const { queue, topic } = wanted;
    // A queue with messages may be refused as a stream. That includes the messages of SENDs that were proposed before
    // this request, so the request waits until these SENDs are applied.
    pending.arrivedAt ??= proposer.position;
    if (state.applied < pending.arrivedAt || changes.isInFlight(queue)) return false;
    // `take`: nothing is to be declared. Otherwise the answer is the declaration to propose, or a refusal.
    const answer = this.#declared.decideStream(wanted, wanted.scope);
    const needsDeclaration = answer !== 'take' && 'kind' in answer;
    if (needsDeclaration) return this.#declare(pending, consumerRequest, answer);
    // A stream that collects a topic also needs its binding.
    if (answer === 'take' && topic !== '' && state.declarations.get(queue) === undefined)
      return this.#declare(pending, consumerRequest, { kind: 'binding', queue, topic, selector: '', notFrom: '' });
    // A refusal waits for consumers to leave the queue, unless it is a conflict with an existing stream.
    if (answer === 'take' || pending.isGraceOver || state.messages.streams.isDeclared(queue)) {
      this.#answer(pending, consumerRequest, answer === 'take' ? null : answer);
      return true;
    }
    return false;
  }

  /** Handles a consumer of a queue that is bound to a topic, or one that only stores an owner or an expiry. */
  #tryBinding(pending: Pending, consumerRequest: ConsumerRequest, wanted: Declaration): boolean {
    const queue = consumerRequest.destination;
    const { options, dispatcher } = this.#context;
    const existing = this.#context.state.declarations.get(queue);
    const isSame = existing !== undefined && isSameDeclaration(existing, wanted);
    // Only the queue of a durable subscription is limited to one consumer, unless its name or its policy shares it.
    const canBeShared =
      wanted.kind !== 'binding' ||
      !isTopicBacklog(queue) ||
      isSharedSubscription(queue) ||
      options.policyOf(splitComposite(wanted.topic)[0]!).sharedSubscriptions;
    const isShared = isSame && canBeShared;
    const { node } = pending.connection;
    // The other consumer may be this client's old connection at another node, which gets longer to end.
    const mayBeOwn = !canBeShared && ![...dispatcher.consumersOf(queue)].some(({ receiver }) => receiver.node === node);
    const isGraceOver = mayBeOwn ? pending.isLongGraceOver : pending.isGraceOver;
    // A queue `A::Q` can have consumers before it is first bound to its topic. They need not leave, because the first
    // binding deletes none of the queue's messages.
    const isFirstBinding = existing === undefined && qualifiedTopicOf(queue) !== null;
    // Otherwise the queue must be without consumers: either it allows only one, or a different binding is about to
    // replace the present one, which deletes the queue's messages.
    const refusal =
      isShared || isFirstBinding || wanted.kind === 'durable-owner' ? null : this.#inUse(queue, isGraceOver);
    if (refusal === 'wait') return false;
    if (refusal === null && !isSame) return this.#declare(pending, consumerRequest, wanted);
    this.#answer(pending, consumerRequest, refusal);
    return true;
  }

  /** Proposes the declaration, unless the limits refuse it. Returns whether the request was answered. */
  #declare(pending: Pending, consumerRequest: ConsumerRequest, wanted: Declaration): boolean {
    const { changes, limits, state } = this.#context;
    const refusal = this.#admit(wanted, pending.isReattached);
    if (refusal === null) {
      changes.declare(wanted);
      // If nothing was proposed, the room that `#admit` has reserved must not go to another proposal. In either case,
      // the next try looks at the state again.
      limits.reservations.cancel();
      return false;
    }
    if (wanted.kind === 'durable-owner' && state.declarations.get(wanted.queue) === undefined)
      this.#refusedOwners.set(wanted.queue, refusal);
    // A claim is answered with success. If the subscription is new, the request for its binding gets the refusal.
    this.#answer(pending, consumerRequest, wanted.kind === 'durable-owner' ? null : refusal);
    return true;
  }

  /**
   * Returns why the limits refuse the declaration, or null. `isReattached`: the consumer's node has reported it when
   * the node attached, for example after a fail-over. The consumer's client may already have the RECEIPT, so the limits
   * do not apply.
   */
  #admit(wanted: Declaration, isReattached: boolean): Refusal | null {
    const { state, limits } = this.#context;
    const { kind, queue } = wanted;
    const ownerRefusal = kind === 'binding' ? this.#refusedOwners.get(queue) : undefined;
    if (ownerRefusal !== undefined && this.#refusedOwners.delete(queue)) return ownerRefusal;
    // The first owner of a subscription that exists already is admitted too, so that a full broker can be drained.
    const isBound = kind === 'durable-owner' && state.declarations.get(queue) !== undefined;
    if (isReattached || (isBound && state.declarations.ownersOf(queue).length === 0)) return null;
    // The replies in a temporary queue may have filled the broker, and only a further claim can consume them.
    if (kind === 'temporary' && state.declarations.get(declarationKey(wanted)) !== undefined) return null;
    // A worker must be able to drain a queue with messages even in a full broker, so its declarations are exempt.
    if (limits.isPaidFor(wanted)) return null;
    const price = (): NetCost =>
      limits.newCost().addDeclaration(wanted, state.declarations.get(declarationKey(wanted)));
    // For an owner, the limits must also have room for the binding that follows. That room is only checked: if it were
    // reserved, the binding itself could not use it.
    const needsReserve = kind === 'durable-owner' && !isBound;
    const refusal = needsReserve ? limits.check(price().addDeclared(queue, bindingReserveBytes)) : null;
    return refusal ?? limits.admit(price());
  }

  #answer({ connection, attachedNode }: Pending, consumerRequest: ConsumerRequest, refusal: Refusal | null): void {
    if (refusal === null && attachedNode !== null) this.#context.consumers.subscribe(attachedNode, consumerRequest);
    const { consumer } = consumerRequest;
    connection.send({ type: 'subscribed', consumer, refusal });
  }

  /**
   * `unbind` removes a durable subscription once it has no consumers. `undeclare` removes a temporary destination at
   * once, but only the declaration at the position that it names, and not a later claim of the name. The answer is sent
   * by the try that finds the declaration gone.
   */
  #tryUnbind({ connection, isGraceOver }: Pending, request: Unbind): boolean {
    const { number, queue } = request;
    const { changes, state } = this.#context;
    if (changes.isInFlight(queue)) return false;
    const found = state.declarations.get(queue);
    const existing = request.type === 'unbind' || found?.position === request.position ? found : undefined;
    const refusal = existing === undefined || request.type === 'undeclare' ? null : this.#inUse(queue, isGraceOver);
    if (refusal === 'wait') return false;
    if (existing !== undefined && refusal === null) {
      changes.remove(existing);
      return false;
    }
    connection.send({ type: 'unbound', number, refusal });
    return true;
  }

  /**
   * Decides about a request that needs a queue without consumers. Null: the queue has none. `wait`: they may still
   * leave.
   */
  #inUse(queue: string, isGraceOver: boolean): Refusal | 'wait' | null {
    if (this.#context.dispatcher.countConsumers(queue).consumers === 0) return null;
    return isGraceOver ? durableSubscriptionInUse(queue) : 'wait';
  }
}
