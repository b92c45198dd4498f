import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { Proposer } from './proposer.ts';
import type { NewMessage } from '../model/requests.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { ConsumerRequest } from '../stream/messages.ts';
import type { Timers } from '../time/timers.ts';
import type { AttachedNode } from './attached-node.ts';
import { BindingChanges } from './binding-changes.ts';
import { BoundConsumers } from './bound-consumers.ts';
import { DeclaredQueues } from './declared-queues.ts';
import { IdleBindingExpiry } from './idle-binding-expiry.ts';
import { JobRemoval } from './job-removal.ts';
import type { MemoryMessages } from './memory-messages.ts';
import type { MasterSettlements } from './master-settlements.ts';
import type { StoreLimits } from './store-limits.ts';
import { TopicCollectors } from './topic-collectors.ts';
import type { TopicDispatcher } from './topic-dispatcher.ts';
import type { TopicDistribution } from './topic-distribution.ts';
import { TopicReceiver } from './topic-receiver.ts';
import { TopicRetention } from './topic-retention.ts';
import { TopicRouter } from './topic-router.ts';

export interface TopicBacklogsParts {
  readonly state: ReplicatedState;
  readonly names: DestinationNames;
  readonly options: BrokerOptions;
  readonly proposer: Proposer;
  readonly timers: Timers;
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
  /** See `Timekeeping.idleFromMs`. */
  readonly idleFromMs: () => number;
  /** See `IdleBindingExpiryPorts`. */
  readonly expireQueue: (queue: string) => boolean;
  readonly dispatcher: Dispatcher;
  readonly settlements: MasterSettlements;
  readonly limits: StoreLimits;
  readonly topicDispatcher: TopicDispatcher;
  readonly distribution: TopicDistribution;
  readonly memory: MemoryMessages;
  /** Nodes that may have consumers of the queue and have yet to attach. */
  readonly awaitedFor: (queue: string) => readonly string[];
  readonly isAttached: (node: string) => boolean;
  readonly hasLeaseExpired: (node: string) => boolean;
  /** See `BoundConsumersParts`. */
  readonly subscribe: (attachedNode: AttachedNode, consumerRequest: ConsumerRequest) => void;
}

/** The master's handling of topics with stored messages, and of queues that are declared by their consumers. */
export class TopicBacklogs {
  readonly changes: BindingChanges;
  readonly router: TopicRouter;
  readonly receiver: TopicReceiver;
  readonly consumers: BoundConsumers;
  readonly declared: DeclaredQueues;
  readonly collectors: TopicCollectors;
  readonly #retention: TopicRetention;
  readonly #idle: IdleBindingExpiry;

  constructor(parts: TopicBacklogsParts) {
    const { state, names, options, proposer, timers, now, dispatcher, settlements, limits } = parts;
    const { policyOf, filterOf } = options;
    const changes = new BindingChanges(state, proposer, settlements, now);
    this.changes = changes;
    this.collectors = new TopicCollectors(state, changes, options, timers);
    this.router = new TopicRouter(state, changes, this.collectors, names, filterOf, (queue) =>
      limits.hasCapacity(queue),
    );
    this.#retention = new TopicRetention(state, changes, settlements, policyOf);
    const removeJobs = (message: NewMessage): JobRemoval | null => {
      const jobs = options.jobsEndedBy(message);
      return jobs === null ? null : new JobRemoval(jobs, { state, dispatcher, names, proposer });
    };
    this.receiver = new TopicReceiver({ ...parts, router: this.router, retention: this.#retention, removeJobs });
    const isUsed = (queue: string): boolean =>
      dispatcher.countConsumers(queue).consumers > 0 || parts.awaitedFor(queue).length > 0;
    const { isAttached, hasLeaseExpired, idleFromMs, expireQueue } = parts;
    this.declared = new DeclaredQueues({ state, changes, isUsed, isAttached, hasLeaseExpired });
    this.consumers = new BoundConsumers({
      declared: this.declared,
      findBinding: (queue) => state.bindings.get(queue),
      changes,
      countConsumers: (queue) => dispatcher.countConsumers(queue).consumers,
      hasConsumerAt: (queue, node) => [...dispatcher.consumersOf(queue)].some(({ receiver }) => receiver.node === node),
      policyOf,
      timers,
      subscribe: parts.subscribe,
    });
    this.#idle = new IdleBindingExpiry({ state, changes, policyOf, now, timers, isUsed, idleFromMs, expireQueue });
    dispatcher.onUnsubscribed = (queue) => this.#idle.recordUse(queue);
  }

  /** Ends a turn. `mayForward`: a majority has answered recently. */
  flush(mayForward: boolean): void {
    this.collectors.update();
    this.receiver.flush(mayForward);
    this.#retention.flush();
    this.changes.flush();
    this.declared.flush();
    this.consumers.flush();
    this.#idle.scheduleCheck();
  }
}
