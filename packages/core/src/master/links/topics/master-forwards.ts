import { hostOf } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { ownFounding, setFounding } from '../../../links/founding.ts';
import type { Founding } from '../../../links/founding.ts';
import type { TopicBinding } from '../../../links/link-command.ts';
import { linkListKeyOf, NetworkLinks } from '../../../links/network-links.ts';
import type { LinkExit, LinkList } from '../../../links/network-links.ts';
import { findForward } from '../../../state/links/forward-queues.ts';
import type { LinkChanges } from '../../../state/links/replicated-link-state.ts';
import { ConvertedExpiry } from '../../../upgrade/converted-expiry.ts';
import { noHolder } from '../../dispatch/message-holder.ts';
import type { MasterContext } from '../../master-context.ts';
import type { LinkProposer } from '../link-proposer.ts';
import type { OfferedMessage } from '../queues/remote-demand.ts';

/**
 * A forward queue that is not empty. `broker` is the broker for which its messages wait. `host` is its virtual host.
 */
export interface ForwardQueue {
  readonly name: string;
  readonly broker: string;
  readonly host: string;
  readonly messages: number;
  readonly bytes: number;
  readonly firstPosition: LogPosition;
  /** While the queue is paused, no link reads it. */
  readonly isPaused: boolean;
}

/**
 * A message of a forward queue. `destination` is its topic, `path` the brokers that it has passed, and `arrivedMs` the
 * time at which it reached this broker.
 */
export interface WaitingForward extends Omit<OfferedMessage, 'selects'> {
  /** The position of the message's entry in the log, which is also its id. */
  readonly position: number;
  /** The message has expired, or an entry that takes it from the queue is proposed. No link may take it. */
  readonly isLeaving: boolean;
}

/** Messages that one entry of `purge` removes. */
const purgedPerEntryMax = 4000;

interface Purge {
  /** The messages at these positions, both included, remain to be deleted. */
  readonly from: number;
  readonly through: number;
  /** The next step waits until the entry at this position is applied. */
  readonly after: number;
}

/**
 * The *forward queues*, as the master's links use them. A stored topic message for another broker waits in that
 * broker's forward queue until a link takes it. A link reads the queue in the order of log positions (`next`). It then
 * *binds* the messages that it will send: an entry of the log moves them from the queue to the link.
 *
 * This class also logs the two kinds of notes that decide what may stay in the queues:
 *
 * - A `LinkList` says where the links of a broker lead, and what their filters admit. A message is dropped if no chain
 *   of links to its broker admits it (`isExcluded`).
 * - A `Founding` says that a broker was set up with empty data. For example, Lyon loses its disks and returns as a new
 *   cluster, when this log is at position 900. The founding of `/forward/lyon` then has `through` 900: the messages up
 *   to there were meant for the former cluster. They are kept back until that cluster returns, or an operator decides.
 *
 * Invariant: the links see a note at once (`networkLinks`, `kept`), and `flush` proposes it until the log has accepted
 * it.
 */
export class MasterForwards {
  readonly #context: MasterContext;
  readonly #proposer: LinkProposer;
  /** What the applied entries report to the master's links. This class reads only `returnedForwards`. */
  readonly #changes: LinkChanges;
  /** Expires messages that older versions have queued. Null until the entry `beginForwardQueues` is applied. */
  oldMessageExpiry: ConvertedExpiry | null = null;
  /** The entry `beginForwardQueues` is proposed or applied. */
  #hasProposedBegin = false;
  /** The `LinkList`s of all brokers, including those that are only proposed or still wait in `#newLinkLists`. */
  readonly networkLinks: NetworkLinks = new NetworkLinks();
  /**
   * The changes of `networkLinks` that the log has not accepted yet. The map has the latest change for each link or
   * broker, in the order of these changes.
   */
  readonly #newLinkLists = new Map<string, LinkList>();
  /** The foundings of the forward queues, by queue, including those that the log lacks yet. */
  readonly kept: Map<string, Founding>;
  /** The foundings that the log has not accepted yet, by name. */
  readonly #newFoundings = new Map<string, Founding>();
  /** The position of the last entry that binds topic messages, by link. */
  readonly #lastBindings = new Map<string, number>();
  /** The running purges, by queue. */
  readonly #purges = new Map<string, Purge>();

  constructor(context: MasterContext, proposer: LinkProposer, changes: LinkChanges) {
    this.#context = context;
    this.#proposer = proposer;
    this.#changes = changes;
    for (const list of context.state.links.networkLinks.all.values()) this.networkLinks.set(list);
    // `ownFounding` is about this broker itself, and belongs to no queue.
    this.kept = new Map([...context.state.links.foundings].filter(([name]) => name !== ownFounding));
  }

  /** Whether `drop` and `purge` work. */
  get mayRemove(): boolean {
    return this.#hasForwardQueues;
  }

  /**
   * True once the entry `beginForwardQueues` is applied, which says that all members of this broker know forward
   * queues. The master proposes it when the broker's first link opens. Until then, no message can be dropped from them.
   */
  get #hasForwardQueues(): boolean {
    return this.#context.state.links.hasForwardQueues;
  }

  /** The position of the last applied entry. No queue has a message beyond it. */
  get applied(): number {
    return this.#context.state.applied;
  }

  /** Lists the forward queues that have messages. */
  queues(): readonly ForwardQueue[] {
    const found: ForwardQueue[] = [];
    for (const [broker, queues] of this.#context.state.messages.directory.forwardQueues)
      for (const { name, list, bytes, paused: isPaused } of queues) {
        if (!list.findFrom(0)) continue;
        found.push({
          name,
          broker,
          host: hostOf(name),
          messages: list.length,
          bytes,
          firstPosition: list.position,
          isPaused,
        });
      }
    return found;
  }

  /** Returns the queue's first message from that position on; null: there is none. */
  next(queue: string, from: number): WaitingForward | null {
    const list = this.#context.state.queues.get(queue)?.list;
    if (list?.findFrom(from) !== true) return null;
    // `findFrom` has moved the list to the message. Each message of a forward queue has `traits` with `forward`.
    const { forward, expiresAtMs } = list.found.traits!;
    const { way, arrivedMs } = forward!;
    const { topic: destination, path } = way;
    // A message has a `holder` while an entry that takes it is in flight. `expiresAtMs` 0 means never.
    const isLeaving = list.holder !== noHolder || (expiresAtMs !== 0 && expiresAtMs <= this.#context.now());
    return { destination, path, arrivedMs, position: list.position, bytes: list.size, isLeaving };
  }

  /**
   * Returns the messages that have come back into a forward queue since the last call, for example after a refusal.
   * They keep their old positions, which a link may already have read past.
   */
  takeReturned(): LinkChanges['returnedForwards'] {
    return this.#changes.returnedForwards.splice(0);
  }

  /**
   * True if the links' filters stop the message on every way to the broker, so that the caller may drop it. Only the
   * logged lists count. While nothing can be dropped (`mayRemove`), the answer is false.
   */
  isExcluded({ destination, path }: WaitingForward, broker: string): boolean {
    return this.#hasForwardQueues && this.#context.state.links.isExcluded(destination, broker, path);
  }

  /** Updates `networkLinks`, and logs the list if it has changed anything. */
  noteLinkList(list: LinkList): void {
    if (!this.networkLinks.set(list)) return;
    // Deleting first moves the key to the end of the map, so that the log gets the changes in their order.
    this.#newLinkLists.delete(linkListKeyOf(list));
    this.#newLinkLists.set(linkListKeyOf(list), list);
    this.#proposeBeginAndLinkLists();
  }

  /**
   * Returns the peer, the filter and the most hops of each of this broker's links in that virtual host; null: not all
   * of its links are known yet.
   */
  exitsIn(host: string): readonly LinkExit[] | null {
    if (!this.#context.state.links.hasAllLinks(this.networkLinks)) return null;
    return this.networkLinks.own.flatMap((one) => (one.host === host ? one.exits : []));
  }

  /**
   * Proposes to bind the messages to the link. Each must be in the forward queue of every broker in its `to`. Until the
   * entry is applied, the dispatcher holds them, so they are `isLeaving`. False: the log accepts nothing now.
   */
  bind(link: string, messages: readonly TopicBinding[]): boolean {
    const { state, dispatcher, proposer } = this.#context;
    if (!this.#proposer.propose({ type: 'bindTopic', link, messages })) return false;
    // `proposer.position` is that of the last proposed entry. `startSettlement` makes the dispatcher hold a message.
    this.#lastBindings.set(link, proposer.position);
    for (const { position, to } of messages)
      for (const broker of to) dispatcher.startSettlement(null, findForward(state, broker, position)!.name, position);
    return true;
  }

  /** True until the last `bind` for that link is applied. */
  isBinding(link: string): boolean {
    return (this.#lastBindings.get(link) ?? 0) > this.#context.state.applied;
  }

  /**
   * Proposes to delete the messages, except those that are gone or being bound. The queue's account counts them under
   * `reason`. False: nothing was proposed, because `mayRemove` is false or the log accepts nothing now.
   */
  drop(queue: string, positions: readonly number[], reason: 'dropped' | 'purged'): boolean {
    return this.#hasForwardQueues && this.#context.settlements.propose(queue, positions, reason) !== null;
  }

  /** Begins to delete the queue's messages up to the position `through`, by default the last proposed position. */
  purge(queue: string, through?: number): void {
    const { position } = this.#context.proposer;
    this.#purges.set(queue, { from: 0, through: through ?? position, after: position });
  }

  /** True if the queue has messages or may get some back: those proposed for it and those in transfer count too. */
  holdsMessages(queue: string): boolean {
    const { state, limits } = this.#context;
    return (state.queues.get(queue)?.list.length ?? 0) > 0 || limits.forwards.countHeld(queue).messages > 0;
  }

  /**
   * Keeps the queue's present messages for its broker's former cluster, because that broker has come back with empty
   * data. `incarnation` identifies the new cluster: it is a number that rises when a broker loses data. The
   * incarnation 0 ends the keeping.
   */
  keep(queue: string, incarnation: number): void {
    const founding = { name: queue, incarnation, through: this.#context.proposer.position };
    setFounding(this.kept, founding);
    this.noteFounding(founding);
  }

  /** Proposes the founding now, or in a later `flush` if the log accepts nothing now. */
  noteFounding(founding: Founding): void {
    this.#newFoundings.set(founding.name, founding);
    this.#proposeFoundings();
  }

  /** Proposes what has waited for the log. Call it in each turn. */
  flush(): void {
    if (this.#newLinkLists.size > 0 || !this.#hasForwardQueues) this.#proposeBeginAndLinkLists();
    if (this.#newFoundings.size > 0) this.#proposeFoundings();
    if (this.#hasForwardQueues) this.oldMessageExpiry ??= new ConvertedExpiry(this.#context);
    if (this.#purges.size > 0) this.#continuePurges();
  }

  /** Proposes one entry for each purge whose previous entry is applied. A purge ends when it finds no more messages. */
  #continuePurges(): void {
    const { state, proposer } = this.#context;
    for (const [queue, purge] of this.#purges) {
      if (state.applied < purge.after) continue;
      const list = state.queues.get(queue)?.list;
      const positions: number[] = [];
      let { from } = purge;
      for (; positions.length < purgedPerEntryMax && list?.findFrom(from) === true; from = list.position + 1) {
        if (list.position > purge.through) break;
        positions.push(list.position);
      }
      if (positions.length === 0) this.#purges.delete(queue);
      else if (this.drop(queue, positions, 'purged'))
        this.#purges.set(queue, { ...purge, from, after: proposer.position });
    }
  }

  #proposeFoundings(): void {
    for (const [name, founding] of this.#newFoundings) {
      if (!this.#proposer.propose({ type: 'founding', founding })) return;
      this.#newFoundings.delete(name);
    }
  }

  /**
   * Proposes the waiting lists. Once in the life of the broker, `beginForwardQueues` must precede them. Nothing is
   * proposed until the broker has had a link.
   */
  #proposeBeginAndLinkLists(): void {
    if (!this.#context.state.links.hasLinked) return;
    this.#hasProposedBegin ||= this.#hasForwardQueues || this.#proposer.propose({ type: 'beginForwardQueues' });
    if (!this.#hasProposedBegin) return;
    for (const [key, list] of this.#newLinkLists) {
      if (!this.#proposer.propose({ type: 'route', route: list })) return;
      this.#newLinkLists.delete(key);
    }
  }
}
