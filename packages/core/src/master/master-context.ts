import { isStreamByPolicy } from '../model/stream-rules.ts';
import { Advisories } from './topics/advisories.ts';
import { Attachments } from './nodes/attachments.ts';
import { AwaitedNodes } from './nodes/awaited-nodes.ts';
import { DispatchRanges } from './dispatch/dispatch-ranges.ts';
import { DeclarationChanges } from './declarations/declaration-changes.ts';
import { NodeRegistrations } from './nodes/node-registrations.ts';
import { Dispatcher } from './dispatch/dispatcher.ts';
import { EarlyPublications } from '../upgrade/early-publications.ts';
import { LeaseExpiry } from './nodes/lease-expiry.ts';
import { MasterSettlements } from './queues/master-settlements.ts';
import { MastershipStarts } from './mastership-starts.ts';
import { RecordCopier } from './messages/record-copier.ts';
import { SettlementWriter } from './queues/settlement-writer.ts';
import { StreamDeclarations } from './streams/stream-declarations.ts';
import { TopicCollectors } from './topics/topic-collectors.ts';
import { TopicDispatcher } from './topics/topic-dispatcher.ts';
import { TopicDistribution } from './topics/topic-distribution.ts';
import { TopicRouter } from './topics/topic-router.ts';
import type { ExpiredCounts } from './queues/expired-counts.ts';
import type { MasterPorts } from './master-ports.ts';

/** The ports of a mastership, with the parts that several others use. */
export interface MasterContext extends MasterPorts {
  readonly expired: ExpiredCounts;
  readonly starts: MastershipStarts;
  readonly topicDispatcher: TopicDispatcher;
  readonly distribution: TopicDistribution;
  readonly advisories: Advisories;
  readonly dispatcher: Dispatcher;
  readonly ranges: DispatchRanges;
  readonly writer: SettlementWriter;
  readonly settlements: MasterSettlements;
  readonly registrations: NodeRegistrations;
  readonly attachments: Attachments;
  readonly leaseExpiry: LeaseExpiry;
  readonly changes: DeclarationChanges;
  readonly collectors: TopicCollectors;
  readonly streams: StreamDeclarations;
  readonly router: TopicRouter;
  readonly copier: RecordCopier;
}

export function createMasterContext(ports: MasterPorts, expired: ExpiredCounts): MasterContext {
  const { state, options, timers, now } = ports;
  const starts = new MastershipStarts(ports);
  const topicDispatcher = new TopicDispatcher(new EarlyPublications(state.sequences.keys(), options));
  const distribution = new TopicDistribution(ports, topicDispatcher);
  const advisories = new Advisories(ports, topicDispatcher, starts);
  const awaited = new AwaitedNodes(ports);
  const ranges = new DispatchRanges(ports, () => awaited.isEmpty && !attachments.hasWork && !registrations.hasWork);
  const dispatcher: Dispatcher = new Dispatcher(state, {
    ...options,
    now,
    timers,
    advisories,
    awaited,
    ranges,
    isStreamByPolicy: (queue) => isStreamByPolicy(options, queue),
    onAckTimeout: (consumer) => settlements.returnOverdue(consumer),
  });
  const writer = new SettlementWriter(ports);
  const settlements = new MasterSettlements(ports, dispatcher, writer);
  const registrations: NodeRegistrations = new NodeRegistrations(ports);
  const attachments: Attachments = new Attachments(ports, awaited, dispatcher, registrations);
  const changes = new DeclarationChanges(ports, settlements);
  const collectors = new TopicCollectors(ports, changes);
  const streams = new StreamDeclarations(ports, changes);
  return {
    ...ports,
    expired,
    starts,
    topicDispatcher,
    distribution,
    advisories,
    dispatcher,
    ranges,
    writer,
    settlements,
    registrations,
    attachments,
    changes,
    collectors,
    streams,
    leaseExpiry: new LeaseExpiry(ports, attachments),
    router: new TopicRouter(ports, changes, collectors, streams),
    copier: new RecordCopier(ports),
  };
}
