import type { NewMessage } from '../model/requests.ts';
import type { ConsumerRequest } from '../stream/messages.ts';
import type { AttachedNode } from './attached-node.ts';
import { BindingChanges } from './binding-changes.ts';
import { BoundConsumers } from './bound-consumers.ts';
import { DeclaredQueues } from './declared-queues.ts';
import { IdleBindingExpiry } from './idle-binding-expiry.ts';
import { JobRemoval } from './job-removal.ts';
import { TopicCollectors } from './topic-collectors.ts';
import type { TopicDispatcher } from './topic-dispatcher.ts';
import type { TopicDistribution } from './topic-distribution.ts';
import { TopicReceiver } from './topic-receiver.ts';
import { TopicRetention } from './topic-retention.ts';
import { TopicRouter } from './topic-router.ts';
import type { MasterContext } from './master-context.ts';

export interface TopicBacklogsParts extends MasterContext {
  /** See `Timekeeping.idleFromMs`. */
  readonly idleFromMs: () => number;
  /** See `IdleBindingExpiryPorts`. */
  readonly expireQueue: (queue: string) => boolean;
  readonly topicDispatcher: TopicDispatcher;
  readonly distribution: TopicDistribution;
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
  readonly retention: TopicRetention;
  readonly idle: IdleBindingExpiry;

  constructor(parts: TopicBacklogsParts) {
    const { state, names, options, proposer, timers, turns, now, dispatcher, settlements, limits } = parts;
    const { policyOf, filterOf } = options;
    const changes = new BindingChanges(state, proposer, settlements, now, turns);
    this.changes = changes;
    this.collectors = new TopicCollectors(state, changes, options, timers, turns);
    this.router = new TopicRouter(state, changes, this.collectors, names, filterOf, (queue) =>
      limits.hasCapacity(queue),
    );
    this.retention = new TopicRetention(state, changes, settlements, policyOf, turns);
    const removeJobs = (message: NewMessage): JobRemoval | null => {
      const jobs = options.jobsEndedBy(message);
      return jobs === null ? null : new JobRemoval(jobs, { state, dispatcher, names, proposer });
    };
    this.receiver = new TopicReceiver({ ...parts, router: this.router, retention: this.retention, removeJobs });
    const isUsed = (queue: string): boolean =>
      dispatcher.countConsumers(queue).consumers > 0 || parts.awaitedFor(queue).length > 0;
    const { isAttached, hasLeaseExpired } = parts;
    this.declared = new DeclaredQueues({ state, changes, isUsed, isAttached, hasLeaseExpired });
    this.consumers = new BoundConsumers({
      declared: this.declared,
      findBinding: (queue) => state.bindings.get(queue),
      changes,
      countConsumers: (queue) => dispatcher.countConsumers(queue).consumers,
      hasConsumerAt: (queue, node) => [...dispatcher.consumersOf(queue)].some(({ receiver }) => receiver.node === node),
      policyOf,
      timers,
      turns,
      subscribe: parts.subscribe,
    });
    this.idle = new IdleBindingExpiry({ ...parts, changes, policyOf, isUsed });
    dispatcher.onUnsubscribed = (queue) => this.idle.recordUse(queue);
  }
}
