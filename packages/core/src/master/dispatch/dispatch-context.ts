import type { TurnBudget } from '@lockstep/kernel';
import type { DeadLetters } from '../../model/commands/settlements-reader.ts';
import type { MessageFilter } from '../../model/message-filter.ts';
import type { Queue as StoredQueue } from '../../state/queues/queue.ts';
import type { Timers } from '../../time/timers.ts';
import type { AwaitedLinks } from '../links/queues/awaited-links.ts';
import type { Consumer, ConsumerQueue } from './consumer.ts';
import type { ExclusiveConsumer } from './exclusive-consumer.ts';
import type { MessagePicker } from './message-picker.ts';
import type { GroupRoom } from './group-room.ts';
import type { SelectorScan } from './selector-scan.ts';

/** What the master knows about the dispatch range of one queue, between two searches of its list. */
export interface RangeCheck {
  /** Messages below this position can be delivered without a look at the range. */
  freeBelow: number;
  /**
   * The last start of the range (see `DispatchRanges`) that this master has asked for, while the log has not applied it;
   * 0: none.
   */
  requestedStart: number;
}

/** A `QueueDispatch`, as its `ConsumerLine` and its `InFlightMessages` see it. */
export interface DispatchParts extends ConsumerQueue {
  readonly queue: StoredQueue;
  readonly consumers: ReadonlySet<Consumer>;
  readonly exclusive: ExclusiveConsumer;
  readonly picker: Pick<MessagePicker<ConsumerQueue>, keyof MessagePicker<ConsumerQueue>>;
  readonly hasWork: boolean;
  readonly keepsViews: boolean;
}

/**
 * The `Dispatcher`, as the dispatch of one queue sees it: what all queues of a mastership share. `Queue` is always
 * `QueueDispatch`; it is a parameter so that the modules do not import each other.
 */
export interface DispatchContext<Queue extends ConsumerQueue> {
  /** Returns the next delivery number. */
  nextDelivery(): number;
  readonly lastDelivery: number;
  /**
   * The deliveries that remain in this turn. When they are spent, a queue stops, and the dispatcher calls it again in
   * the next turn.
   */
  readonly turnBudget: Pick<TurnBudget, 'isSpent' | 'spend'>;
  /** Returns the consumer that holds or settles a message with that `QueueMessages.holder`. */
  findConsumer(holder: number): Consumer | undefined;
  /** See `BrokerOptions.filterOf`. */
  filterOf(selector: string): MessageFilter;
  /** Matches messages against selectors, and reads the records for that. */
  readonly selectorScan: SelectorScan<Queue>;
  /** Returns true if every node that may hold messages of the queue has attached to this master. */
  canDispatch(queue: string): boolean;
  /** The nodes that have yet to attach to this master. */
  readonly awaited: {
    /** For a queue's name: true if such a node may hold messages of that queue. */
    hasRegistration(registration: string): boolean;
    /** True if the queue may meanwhile deliver the messages from `heldBelow` on, which those nodes cannot hold. */
    allowsEarlyDeliveries(queue: string): boolean;
    heldBelow(queue: StoredQueue): number;
  };
  /** See `DispatchRanges`. */
  readonly ranges: {
    /** A queue with no more messages than this lies within its dispatch range, and need not ask `admits`. */
    readonly movingDistance: number;
    /** False: the message lies beyond the dispatch range, and must wait until the log has moved that range. */
    admits(queue: StoredQueue, position: number, check: RangeCheck): boolean;
  };
  /** Neither consumers nor links get the messages of a stream. */
  isStream(queue: { readonly name: string; readonly isStream: boolean }): boolean;
  /** Whether the queue has the policy `strictGroupOrder`. */
  hasStrictGroups(queue: string): boolean;
  /** Gives the queue the `DeliveryLimit` of its present policy. */
  renewLimit(queue: Queue): void;
  /** The queues that wait for a link after a change of master. */
  readonly awaitedLinks: AwaitedLinks;
  /** Bounds the number of message groups that all queues remember. */
  readonly groupRoom: GroupRoom;
  /** The message that the queue's list has found becomes a dead letter. */
  reportDeadLetter(queue: Queue, dead: DeadLetters, count: number): void;
  /** Queues that may have room for more messages from other brokers. Null: not tracked. */
  readonly changedCapacity: Set<string> | null;
  /** The queue may have messages to deliver. */
  wake(queue: Queue): void;
  /** The queue has no consumers and no in-flight messages. */
  removeIdleQueue(queue: Queue): void;
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
  readonly timers: Timers;
}

/** The `DispatchContext` of the parts of a `QueueDispatch`. */
export type SharedDispatch = Omit<DispatchContext<DispatchParts>, 'selectorScan'>;
