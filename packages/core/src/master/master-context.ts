import type { DeclarationChanges } from './declarations/declaration-changes.ts';
import type { DispatchRanges } from './dispatch/dispatch-ranges.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { MasterPorts } from './master-ports.ts';
import type { MastershipStarts } from './mastership-starts.ts';
import type { RecordCopier } from './messages/record-copier.ts';
import type { Attachments } from './nodes/attachments.ts';
import type { AwaitedNodes } from './nodes/awaited-nodes.ts';
import type { LeaseExpiry } from './nodes/lease-expiry.ts';
import type { NodeConsumers } from './nodes/node-consumers.ts';
import type { NodeRegistrations } from './nodes/node-registrations.ts';
import type { WaitingQueues } from './nodes/waiting-queues.ts';
import type { ExpiredCounts } from './queues/expired-counts.ts';
import type { MasterSettlements } from './queues/master-settlements.ts';
import type { SettlementWriter } from './queues/settlement-writer.ts';
import type { StreamDeclarations } from './streams/stream-declarations.ts';
import type { Advisories } from './topics/advisories.ts';
import type { TopicCollectors } from './topics/topic-collectors.ts';
import type { TopicDispatcher } from './topics/topic-dispatcher.ts';
import type { TopicDistribution } from './topics/topic-distribution.ts';
import type { TopicRouter } from './topics/topic-router.ts';

/**
 * The ports of a mastership, with the parts that several others call. These parts themselves get only the ports and
 * what they name, so no module imports itself in a circle. `master-parts.ts` creates all of them.
 */
export interface MasterContext extends MasterPorts {
  /** Logs the start of this mastership. */
  readonly starts: MastershipStarts;

  /** The nodes that have attached to this master. */
  readonly attachments: Attachments;
  /** The nodes that have yet to attach. */
  readonly awaited: AwaitedNodes;
  /** Wakes the queues that wait for those nodes. */
  readonly waitingQueues: WaitingQueues;
  /** Adds and removes the consumers of the nodes' clients. */
  readonly consumers: NodeConsumers;
  /** Logs from which queues each node consumes. */
  readonly registrations: NodeRegistrations;
  /** Ends the leases of lost nodes. */
  readonly leaseExpiry: LeaseExpiry;

  /** Delivers the messages of queues. */
  readonly dispatcher: Dispatcher;
  /** Logs how far into each queue the deliveries may go. */
  readonly ranges: DispatchRanges;
  /** Encodes settlements, with what the policies make of them. */
  readonly writer: SettlementWriter;
  /** Settles messages without a request of their consumers. */
  readonly settlements: MasterSettlements;
  readonly expired: ExpiredCounts;
  /** Writes a new record for a message that needs a position of its own. */
  readonly copier: RecordCopier;

  /** Stores and removes declarations, such as the binding of a queue to a topic. */
  readonly changes: DeclarationChanges;
  /** Binds queues to topics as the policies say. */
  readonly collectors: TopicCollectors;
  /** Begins and ends streams as the policies say. */
  readonly streams: StreamDeclarations;

  /** Finds the queues that get a topic message. */
  readonly router: TopicRouter;
  /** Brings topic messages to all nodes in one order, over the channels or through the log. */
  readonly distribution: TopicDistribution;
  /** Knows the topics of each node's subscribers, and sends a message to the nodes that want it. */
  readonly topicDispatcher: TopicDispatcher;
  readonly advisories: Advisories;
}
