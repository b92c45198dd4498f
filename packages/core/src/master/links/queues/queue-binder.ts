import { isNamedQueue } from '@lockstep/kernel';

import { joinDeadLetterReason } from '../../../model/dead-letter-reason.ts';
import { DestinationPattern, hasWildcard } from '../../../model/destinations/destination-pattern.ts';
import type { LinkChanges } from '../../../state/links/replicated-link-state.ts';
import { dropsNonPersistent } from '../../../state/queues/last-delivery.ts';
import type { MasterContext } from '../../master-context.ts';
import type { PatternDemand } from '../demand/pattern-demand.ts';
import type { LinkProposer } from '../link-proposer.ts';
import { LinkConsumers } from './link-consumers.ts';
import type { AssignedMessage } from './link-consumers.ts';
import { RefusedMessages } from './refused-messages.ts';
import type { OversizedMessages } from './refused-messages.ts';
import type { QueueOnLink, RemoteDemand } from './remote-demand.ts';

/** Queues whose remote demand is looked up in one turn. */
const demandUpdatesPerTurn = 500;
/**
 * A message that a neighbour refuses for its size is sent again at once, until its deliveries and refused transfers add
 * up to this number. From then on, it pauses before each transfer (`RefusedMessages`).
 */
const quickTransfersMax = 10;

/** No connection has this name. */
const noConnection = '';

/** `bindExclusive` is for a link that leads to the queue's exclusive consumer. */
type BindType = 'bind' | 'bindExclusive';

/**
 * Moves the messages of queues to links. The dispatcher sees the *demand* behind a link, the consumers at other
 * brokers, as one more consumer of the queue (`LinkConsumers`). A turn of the master has three steps:
 *
 * 1. `applyChanges` adds and removes such consumers.
 * 2. The dispatcher gives them messages, each of which uses credit of the link.
 * 3. `bindDispatched` proposes to bind these messages to their links. They leave their queues when that is committed.
 *
 * *Credit* is the number of messages that the remote broker accepts. A *bound* message has a number on the link, and is
 * kept until that broker answers. For example, Lyon has granted credit for 2, and 3 messages wait. The dispatcher gives
 * 2 to the link's consumer, and one entry binds both.
 *
 * Invariant: a message that has used credit is either bound, or gives that credit back.
 */
export class QueueBinder {
  readonly #context: MasterContext;
  readonly #proposer: LinkProposer;
  /**
   * What the applied log reports about links. `applyChanges` empties its lists of failed bindings and of refused
   * messages.
   */
  readonly #changes: LinkChanges;
  /** The patterns to which local clients subscribe. While they search through the queues, further turns must follow. */
  readonly #localPatterns: PatternDemand;
  readonly #refused: RefusedMessages;
  /** Both are null before `connect` and after `close`. */
  #remoteDemand: RemoteDemand | null = null;
  #linkConsumers: LinkConsumers | null = null;
  /** Queues whose remote demand may have changed. */
  readonly #toUpdate = new Set<string>();
  /**
   * The running searches through all queues, which add to `#toUpdate`. Each step looks at one queue, so a search can
   * span turns.
   */
  readonly #searches: Iterator<void>[] = [];
  /** The entry `keepOwners` is proposed or applied: see `#proposeKeepOwners`. */
  #hasProposedKeepOwners: boolean;

  constructor(context: MasterContext, proposer: LinkProposer, changes: LinkChanges, localPatterns: PatternDemand) {
    this.#context = context;
    this.#proposer = proposer;
    this.#changes = changes;
    this.#localPatterns = localPatterns;
    this.#refused = new RefusedMessages(context.now);
    this.#hasProposedKeepOwners = context.state.links.keepsOwners;
  }

  /**
   * Begins to offer messages to the links. Every queue that exists is checked for remote demand, and so is each new
   * one.
   */
  connect(remoteDemand: RemoteDemand): void {
    const { dispatcher, options, state, limits } = this.#context;
    const { queues, declarations } = state;
    this.#remoteDemand = remoteDemand;
    // The limits ask whether links will make room in a full queue.
    limits.forwards.links = remoteDemand;
    this.#linkConsumers = new LinkConsumers(remoteDemand, {
      dispatcher,
      queues,
      refused: this.#refused,
      filterOf: options.filterOf,
      timers: dispatcher.timers,
      // A queue that any connection owns is locked for `noConnection`.
      isOwnedByConnection: (queue) => declarations.exclusive.size > 0 && declarations.isLockedFor(noConnection, queue),
    });
    // The dispatcher adds each queue that is created or destroyed.
    dispatcher.changedQueues = this.#toUpdate;
    this.#searches.push(this.#search(() => true));
  }

  close(): void {
    this.#context.dispatcher.changedQueues = null;
    this.#context.limits.forwards.links = null;
    this.#linkConsumers?.close();
    this.#linkConsumers = null;
    this.#remoteDemand = null;
  }

  /** Whether a link would take messages of the queue. */
  isWanted(queue: string): boolean {
    return this.#remoteDemand !== null && this.#remoteDemand.consumersFor(queue).length > 0;
  }

  /**
   * The demand behind the links has changed for these queues or patterns. A pattern starts a search through all queues.
   */
  handleDemandChange(destinations: Iterable<string>): void {
    for (const destination of destinations) {
      const pattern = hasWildcard(destination) ? DestinationPattern.parse(destination) : undefined;
      if (pattern === undefined) this.#toUpdate.add(destination);
      else this.#searches.push(this.#search((queue) => pattern.covers(queue)));
    }
  }

  /**
   * Lets the queues deliver that have waited for this link since the change of master. A queue waits if the link had
   * its exclusive consumer, or owned message groups. The link gets these `groups` back.
   */
  handleLinkUp(link: string): void {
    this.#context.dispatcher.awaitedLinks.release(link, (queue, groups) =>
      this.#linkConsumers?.restoreGroups(queue, link, groups),
    );
  }

  /** `resumed`: the queues whose links have credit again. True: there is more work, so another turn must follow. */
  handleNewCapacity(resumed: readonly QueueOnLink[]): boolean {
    // `applyChanges` updates the consumers only before a dispatch. A master that has no answer from a majority does not
    // dispatch, so the consumers are updated here too.
    const hasUpdates = this.#toUpdate.size > 0 || this.#searches.length > 0;
    if (hasUpdates) this.#updateConsumers();
    const hasResumed = this.#linkConsumers?.resume(resumed) === true;
    return hasResumed || hasUpdates || this.#localPatterns.isSearching;
  }

  /** Lists the messages that stay in their queues because a neighbour refuses their size. */
  listOversized(): readonly OversizedMessages[] {
    return this.#refused.list();
  }

  /** Applies the changes since the last dispatch to the links' consumers. */
  applyChanges(): void {
    if (this.#remoteDemand === null) return;
    this.#proposeKeepOwners();
    this.#forgetMissingOwners();
    this.#updateConsumers();
    // These messages were to be bound to a link. But when the entry was applied, the message was gone, or the link's
    // series of numbers had ended. Their credit is free again.
    for (const credit of this.#changes.failedBindings.splice(0)) this.#remoteDemand.returnCredit(credit);
    for (const { queue, position, broker } of this.#changes.refusedMessages.splice(0))
      this.#handleRefused(queue, position, broker);
  }

  /**
   * The replicated state notes which links own message groups, so that the next master can wait for these links. The
   * entry `keepOwners`, which is needed only once, makes these notes outlast a restart.
   */
  #proposeKeepOwners(): void {
    if (!this.#hasProposedKeepOwners) this.#hasProposedKeepOwners = this.#proposer.propose({ type: 'keepOwners' });
  }

  /** Deletes the notes about links that have not come back in time. Otherwise each new master would wait for them. */
  #forgetMissingOwners(): void {
    const { missing } = this.#context.dispatcher.awaitedLinks;
    if (missing.size > 0 && this.#proposer.propose({ type: 'forgetOwners', links: [...missing] })) missing.clear();
  }

  /** Binds the messages that were dispatched to links, with one command for each link and type. */
  bindDispatched(): void {
    const dispatched = this.#linkConsumers?.takeAssigned() ?? [];
    if (dispatched.length === 0) return;
    // `bindExclusive` tells the next master that the queue's exclusive consumer was behind the link.
    const byLink = new Map<string, Record<BindType, AssignedMessage[]>>();
    for (const message of dispatched) {
      if (!byLink.has(message.link)) byLink.set(message.link, { bind: [], bindExclusive: [] });
      const type = message.consumer.attributes.exclusive ? 'bindExclusive' : 'bind';
      byLink.get(message.link)![type].push(message);
    }
    for (const [link, { bind, bindExclusive }] of byLink) {
      this.#bind('bind', link, bind);
      this.#bind('bindExclusive', link, bindExclusive);
    }
  }

  /**
   * Proposes one entry that binds the messages. The dispatcher treats that like a client's ACK (a *settlement*). A
   * message that cannot be bound gives its credit back.
   */
  #bind(type: BindType, link: string, messages: readonly AssignedMessage[]): void {
    const { dispatcher } = this.#context;
    const settling: AssignedMessage[] = [];
    for (const message of messages) {
      const { consumer, queue, position } = message;
      // If the link's consumer is gone by now, another consumer may hold the message.
      const isSettling = !consumer.isGone && dispatcher.startSettlement(consumer, queue, position);
      if (isSettling) settling.push(message);
      else this.#remoteDemand?.returnCredit(message);
    }
    if (settling.length === 0) return;
    const isProposed = this.#proposer.propose({ type, link, messages: settling });
    if (isProposed) return;

    // The log accepts nothing now. The link's consumers keep the messages, and a later turn tries again.
    for (const { queue, position } of settling) dispatcher.cancelSettlement(queue, position);
    this.#linkConsumers?.restoreAssigned(settling);
  }

  /** Advances the searches, and updates the links' consumers for some of the queues that need it. */
  #updateConsumers(): void {
    for (let steps = 0; steps < demandUpdatesPerTurn && this.#searches.length > 0; steps++) {
      const { done } = this.#searches[0]!.next();
      if (done === true) this.#searches.shift();
    }
    let updated = 0;
    for (const queue of this.#toUpdate) {
      if (updated === demandUpdatesPerTurn) break;
      updated++;
      this.#toUpdate.delete(queue);
      // Temporary queues and the broker's internal queues get no consumers for links.
      if (isNamedQueue(queue)) this.#linkConsumers?.updateDemand(queue);
    }
  }

  *#search(needsUpdate: (queue: string) => boolean): Iterator<void> {
    for (const queue of this.#context.state.queues.keys()) {
      if (needsUpdate(queue)) this.#toUpdate.add(queue);
      yield;
    }
  }

  /**
   * Handles a message that a neighbour has refused for its size. Each refusal counts as a delivery. After
   * `maxDeliveries`, the message is dropped or becomes a dead letter, as the queue's policy says. If neither is
   * possible, the message stays in its queue, because no consumer has had it.
   */
  #handleRefused(queue: string, position: number, broker: string): void {
    const { options, state } = this.#context;
    const policy = options.policyOf(queue);
    const list = state.queues.get(queue)?.list;
    if (list?.find(position) !== true) return;

    // After `find`, the list describes that message.
    const { count: deliveries, size, deadLetter } = list;
    // The message is not persistent, and the policy makes no dead letters of such messages.
    const endsByDrop = dropsNonPersistent(list, policy);
    // Deliveries that ended with a lost connection are not a reason to drop a message.
    const countedDeliveries = endsByDrop ? deliveries - list.found.lostConnections : deliveries;
    const isExhausted = countedDeliveries >= policy.maxDeliveries;
    if (isExhausted) {
      const canBecomeDeadLetter = deadLetter === null && policy.deadLetterQueue !== queue;
      const deadLetterQueue = canBecomeDeadLetter ? policy.deadLetterQueue : null;
      const isLeaving = endsByDrop
        ? this.#context.settlements.propose(queue, [position], 'dropped') !== null
        : deadLetterQueue !== null && this.#proposeDeadLetter(queue, position, deadLetterQueue, broker);
      if (isLeaving) return;
    }
    // The message stays in its queue. `#refused` makes it pause, or it would be sent again at once.
    if (isExhausted || deliveries >= quickTransfersMax) this.#refused.add({ queue, position, broker, size });
  }

  /** False: nothing was proposed. */
  #proposeDeadLetter(queue: string, position: number, to: string, broker: string): boolean {
    const reason = joinDeadLetterReason('max-deliveries', `broker ${broker} has refused it, probably for its size`);
    return this.#context.settlements.propose(queue, [position], { to, reason }) !== null;
  }
}
