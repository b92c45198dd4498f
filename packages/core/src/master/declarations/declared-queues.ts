import { aliasTargetOf, isTopicBacklog } from '@lockstep/kernel';
import { isDeclaredByConsumer } from '../../model/declarations.ts';
import type { Declaration, DeclaringScope } from '../../model/declarations.ts';
import type { Refusal } from '../../model/requests.ts';
import { queueExists, queueLocked, streamRefusal } from '../../model/refusals.ts';
import { findConflict, isStreamByPolicy, policyStream } from '../../model/stream-rules.ts';
import type { MasterContext } from '../master-context.ts';

/** Queues deleted in one turn. */
const deletedAtOnceMax = 1000;

const endsWithConsumer = 'an exclusive or auto-delete queue cannot become a stream: use another name';
const notPermitted = 'only a user with read or admin permission can make this queue a stream';
const inUse = 'it has messages or consumers, and cannot become a stream: use another name';
const aliasInUse = `this is another name of an ordinary queue; ${inUse}`;

/**
 * Handles queues that their consumers declare as exclusive or auto-delete. It decides which consumers may use them, and
 * deletes an exclusive queue when its owner's connection ends. A declaration must not cause the deletion of a queue
 * that other clients rely on. So a queue that has messages or consumers does not become exclusive, and an auto-delete
 * consumer uses such a queue without making it auto-delete.
 *
 * For the same reason, it decides whether a client may make a queue a stream (`decideStream`).
 *
 * The *owner* of an exclusive queue is a client's connection. The state lists the living owners in `temporaryQueues`,
 * also those that have no temporary queue.
 */
export class DeclaredQueues {
  readonly #context: MasterContext;
  /**
   * The number of ended owners plus created exclusive queues at the last check that found no queue without its owner;
   * -1: there was no such check. Both counts only rise, so `flush` has nothing to do while their sum stays the same.
   */
  #checkedChanges = -1;

  constructor(context: MasterContext) {
    this.#context = context;
  }

  /**
   * True if the queue is exclusive or auto-delete, or if `request` would make it so. The consumer must then pass
   * `decide`.
   */
  isDeclared(queue: string, request: Declaration | null): boolean {
    return isDeclaredByConsumer(this.#context.state.declarations.get(queue)) || isDeclaredByConsumer(request);
  }

  /**
   * Decides whether a consumer may use the queue. `take`: it may. `declare`: the log must store the requested
   * declaration first. `wait`: the owner is changing, or the owner's node is detached and the owner may be the very
   * client that reconnects here. `evict`: the lease of the owner's node has expired, so the owner must lose the queue
   * first. A refusal may soon be outdated if another consumer is just leaving.
   *
   * `isAgain`: the consumer is not new, but an attaching node has reported it. The node reports which of its
   * connections own queues only after its consumers, so an exclusive consumer waits until its connection is known as an
   * owner.
   */
  decide(
    queue: string,
    request: Declaration | null,
    isAgain: boolean,
  ): 'take' | 'declare' | 'wait' | 'evict' | Refusal {
    const { state, connections, leaseExpiry } = this.#context;
    const { declarations, temporaryQueues: temporary } = state;
    const existing = declarations.get(queue);
    const wantsExclusive = request?.kind === 'exclusive';
    if (isAgain && wantsExclusive && !temporary.hasOwner(request.owner)) return 'wait';
    if (existing === undefined) {
      if (this.#isFree(queue)) return 'declare';
      return wantsExclusive ? queueExists(queue) : 'take';
    }
    if (existing.kind !== 'exclusive') return wantsExclusive ? queueExists(queue) : 'take';
    if (wantsExclusive && existing.owner === request.owner) return 'take';
    const node = temporary.nodeOf(existing.owner);
    if (connections.isAttached(node)) return queueLocked(queue);
    return leaseExpiry.hasExpired(node) ? 'evict' : 'wait';
  }

  /** Deletes an exclusive queue with its messages. The owner's node closes the connection when it returns. */
  evict(queue: string): void {
    const { state, changes } = this.#context;
    changes.remove(state.declarations.get(queue)!);
  }

  /** True while an exclusive queue of one of the node's clients is being deleted. */
  isDeletingAt(node: string): boolean {
    const { state, changes } = this.#context;
    for (const { queue, owner } of state.declarations.exclusive)
      if (changes.isInFlight(queue) && state.temporaryQueues.nodeOf(owner) === node) return true;
    return false;
  }

  /** True while exclusive queues exist. `ReplicatedState.onRareChange` reports the first one. */
  get hasWork(): boolean {
    return this.#context.state.declarations.exclusive.size > 0;
  }

  /** Deletes exclusive queues whose connections are gone. */
  flush(): void {
    const { state, changes } = this.#context;
    const changeCount = state.temporaryQueues.endedOwners + state.declarations.exclusiveCount;
    if (changeCount === this.#checkedChanges) return;
    let remaining = 0;
    for (const exclusive of state.declarations.exclusive) {
      if (state.temporaryQueues.hasOwner(exclusive.owner)) continue;
      if (++remaining > deletedAtOnceMax) break;
      if (!changes.isInFlight(exclusive.queue)) changes.remove(exclusive);
    }
    if (remaining === 0) this.#checkedChanges = changeCount;
  }

  /**
   * Decides about a request to declare a stream. `take`: the stream exists. If the result is a declaration, the log
   * must hold that declaration first. A refusal may soon be outdated if a consumer of the queue is just leaving.
   */
  decideStream(wanted: Declaration<'stream'>, scope: DeclaringScope): 'take' | Declaration<'stream'> | Refusal {
    const { state, options } = this.#context;
    const { queue } = wanted;
    const existing = state.declarations.streamOf(queue);
    if (existing !== undefined) return findConflict(options, existing, wanted) ?? 'take';
    if (isDeclaredByConsumer(state.declarations.get(queue))) return streamRefusal('in-use', queue, endsWithConsumer);
    const isPermitted = this.isInScope(queue, scope);
    // The policy makes the queue a stream anyway. Without the permission, the client only cannot choose its limits.
    if (isStreamByPolicy(options, queue)) return isPermitted ? wanted : policyStream(queue);
    if (wanted.isByPolicy)
      return streamRefusal('not-found', queue, "it is no stream by the master's policy: give all nodes the same");
    if (!this.#isFree(queue)) return streamRefusal('in-use', queue, inUse);
    if (!isPermitted) return streamRefusal('forbidden', queue, notPermitted);
    if (this.#isAliasOfUsedQueue(queue)) return streamRefusal('in-use', queue, aliasInUse);
    // The queue of a durable subscription stays subject to the limits of its topics.
    return isTopicBacklog(queue) ? { ...wanted, hasTopicLimits: true } : wanted;
  }

  /**
   * Whether a client with this scope may declare something about the queue. The scope `new` permits only a queue that
   * does not exist. The master checks that, because the client's node may not know the queue yet.
   */
  isInScope(queue: string, scope: DeclaringScope): boolean {
    if (scope !== 'new') return scope === 'any';
    const { state, consumers } = this.#context;
    const hasDeclaration = state.declarations.keeps(queue) || state.declarations.expiryOf(queue) !== undefined;
    return !hasDeclaration && !state.queues.has(queue) && !consumers.isUsed(queue);
  }

  /**
   * True for `A::A` while an ordinary queue `A` is in use. As a stream, `A::A` would keep its messages from the
   * consumers of `A`.
   */
  #isAliasOfUsedQueue(queue: string): boolean {
    const { state, options } = this.#context;
    const target = aliasTargetOf(queue);
    if (target === null || state.messages.streams.isDeclared(target) || isStreamByPolicy(options, target)) return false;
    return !this.#isFree(target);
  }

  /** True if the queue is no stream, and has neither messages nor consumers. */
  #isFree(queue: string): boolean {
    if (this.#context.state.messages.streams.isDeclared(queue)) return false;
    return (this.#context.state.queues.get(queue)?.list.length ?? 0) === 0 && !this.#context.consumers.isUsed(queue);
  }
}
