// Creates all parts of a mastership, and puts them into the order of a turn (ADR 0064).

import { isStreamByPolicy } from '../model/stream-rules.ts';
import { ClientIds } from './declarations/client-ids.ts';
import { ConsumerRequests } from './declarations/consumer-requests.ts';
import { DeclarationChanges } from './declarations/declaration-changes.ts';
import { DeclaredQueues } from './declarations/declared-queues.ts';
import { IdleBindingExpiry } from './declarations/idle-binding-expiry.ts';
import { IdleQueues } from './declarations/idle-queues.ts';
import { UnclaimedTemporaries } from './declarations/unclaimed-temporaries.ts';
import { DispatchRanges } from './dispatch/dispatch-ranges.ts';
import { Dispatcher } from './dispatch/dispatcher.ts';
import { SendLimits } from './limits/send-limits.ts';
import { LocalBrokerHolder } from './links/local-broker-holder.ts';
import { eventsFor } from './master-events.ts';
import { MastershipStarts } from './mastership-starts.ts';
import { AgedIds } from './messages/aged-ids.ts';
import { IdHashKeeper } from './messages/id-hash-keeper.ts';
import { RecordCopier } from './messages/record-copier.ts';
import { Attachments } from './nodes/attachments.ts';
import { AwaitedNodes } from './nodes/awaited-nodes.ts';
import { FollowUps } from './nodes/follow-ups.ts';
import { Grants } from './nodes/grants.ts';
import { LeaseExpiry } from './nodes/lease-expiry.ts';
import { NodeConsumers } from './nodes/node-consumers.ts';
import { NodeInbox } from './nodes/node-inbox.ts';
import { NodeMessageHandler } from './nodes/node-message-handler.ts';
import { NodeRegistrations } from './nodes/node-registrations.ts';
import { WaitingQueues } from './nodes/waiting-queues.ts';
import { AccountStart } from './queues/account-start.ts';
import { AliasForwarder } from './queues/alias-forwarder.ts';
import { Expiry } from './queues/expiry.ts';
import { MasterSettlements } from './queues/master-settlements.ts';
import { OverdueDeliveries } from './queues/overdue-deliveries.ts';
import { QueueAdmin } from './queues/queue-admin.ts';
import { QueueOverflow } from './queues/queue-overflow.ts';
import { SettlementWriter } from './queues/settlement-writer.ts';
import { SupersededMessages } from './queues/superseded-messages.ts';
import { ScheduleCorrection } from './schedules/schedule-correction.ts';
import { Schedules } from './schedules/schedules.ts';
import { StreamDeclarations } from './streams/stream-declarations.ts';
import { StreamTrimmer } from './streams/stream-trimmer.ts';
import { ExpiryCorrection } from './time/expiry-correction.ts';
import { Timekeeping } from './time/timekeeping.ts';
import { Advisories } from './topics/advisories.ts';
import { TopicCollectors } from './topics/topic-collectors.ts';
import { TopicDispatcher } from './topics/topic-dispatcher.ts';
import { TopicDistribution } from './topics/topic-distribution.ts';
import { TopicReceiver } from './topics/topic-receiver.ts';
import { TopicRouter } from './topics/topic-router.ts';
import type { MastershipGap } from '../time/broker-time.ts';
import type { MasterContext } from './master-context.ts';
import type { MasterEvents, MasterPart } from './master-events.ts';
import type { MasterPorts } from './master-ports.ts';
import type { ExpiredCounts } from './queues/expired-counts.ts';
import type { WorkingPart } from './scheduler.ts';
import { BranchSender, markHeldMessages } from './branches/branch-sender.ts';

/** The context, and the further parts that `Mastership` or the order of a turn names. */
interface NamedParts extends MasterContext {
  readonly inbox: NodeInbox;
  readonly sendLimits: SendLimits;
  readonly receiver: TopicReceiver;
  readonly declared: DeclaredQueues;
  readonly requests: ConsumerRequests;
  readonly clientIds: ClientIds;
  readonly grants: Grants;
  readonly branchSender: BranchSender;
  readonly queueAdmin: QueueAdmin;
  readonly expiry: Expiry;
  readonly idleBindings: IdleBindingExpiry;
  readonly idleQueues: IdleQueues;
  readonly overflow: QueueOverflow;
  readonly aliases: AliasForwarder;
  readonly schedules: Schedules;
  readonly scheduleCorrection: ScheduleCorrection;
  readonly expiryCorrection: ExpiryCorrection;
  readonly timekeeping: Timekeeping;
  readonly links: LocalBrokerHolder;
}

export interface MasterParts extends NamedParts {
  /** Passes each event to the parts that handle it. */
  readonly events: MasterEvents;
}

/**
 * Lists all parts, in the order in which a turn flushes those that have work. A new part goes at the end, unless it must
 * precede another one. Parts that nothing else calls are created right here.
 */
function listParts(parts: NamedParts): readonly MasterPart[] {
  return [
    new AccountStart(parts),
    // It precedes `inbox`, so that the replicas keep the hashes from the first SEND on.
    new IdHashKeeper(parts, parts.timekeeping),
    parts.leaseExpiry,
    // These two precede `inbox`, because the nodes' messages wait for them: an `attach` for the tasks that restore or
    // remove the node's consumers, and a SEND for the copies that must enter a stream first.
    parts.scheduler.slices,
    parts.copier,
    // It precedes the parts to which the nodes' messages give work, so that they do that work in the same turn.
    parts.inbox,
    // These two precede `receiver`, because a topic message waits until the log has what the policies declare.
    parts.collectors,
    parts.streams,
    parts.receiver,
    new StreamTrimmer(parts),
    // These two precede `requests`, because a consumer waits while its queue is being removed.
    parts.changes,
    parts.declared,
    parts.requests,
    parts.idleBindings,
    parts.idleQueues,
    parts.clientIds,
    // It follows all parts that add or remove clients' consumers, so that the changes of a turn share one entry.
    parts.registrations,
    // It follows `registrations`, because it enables the ranges only when all registrations are proposed.
    parts.ranges,
    new SupersededMessages(parts),
    new AgedIds(parts, () => !parts.timekeeping.isAdjusting),
    new UnclaimedTemporaries(parts),
    parts.timekeeping,
    parts.expiry,
    parts.schedules,
    parts.branchSender,
    parts.aliases,
    // It follows `requests`, so that it sees the consumers that have joined in this turn.
    parts.grants,
    // These have no `flush`. They handle events, and most of them work in `dispatchMessages`.
    parts.scheduleCorrection,
    parts.expiryCorrection,
    parts.dispatcher,
    parts.links,
    parts.overflow,
  ];
}

/** Ends a turn in which the master may dispatch. It follows the parts, which start consumers and remove messages. */
export function dispatchMessages({ links, dispatcher, ranges, schedules, grants, overflow, now }: MasterParts): void {
  // The links first update the consumers that stand for other brokers.
  links.current?.beforeDispatch();
  if (dispatcher.hasWork) {
    dispatcher.noteTime(now());
    dispatcher.dispatch();
    // The deliveries may have come near the end of a range, and may include schedules that are due.
    if (ranges.hasRequests) ranges.flush();
    schedules.runDueSchedules();
  }
  // The links log the messages that the dispatcher has given them.
  links.current?.afterDispatch();
  // Pulls get their empty answers only after the links have seen their demand.
  if (grants.ending.size > 0) grants.answer();
  // Full queues lose their oldest messages last, so that consumers get what they have room for.
  overflow.trim();
}

/** `gap`: the time between the previous mastership and this one. */
export function createMasterParts(ports: MasterPorts, expired: ExpiredCounts, gap: MastershipGap): MasterParts {
  const context = createContext(ports, expired, (queue) => events.handleConsumerLeft(queue));
  const parts = addOtherParts(context, gap);
  const list = listParts(parts);
  const events = eventsFor(list);
  ports.scheduler.setOrder(list.filter((part): part is WorkingPart => part.flush !== undefined));
  markHeldMessages(context);
  return { ...parts, events };
}

function createContext(
  ports: MasterPorts,
  expired: ExpiredCounts,
  onConsumerLeft: (queue: string) => void,
): MasterContext {
  const { state, options, timers, now } = ports;
  const starts = new MastershipStarts(ports);
  const topicDispatcher = new TopicDispatcher();
  const advisories = new Advisories(ports, topicDispatcher, starts);
  const awaited = new AwaitedNodes(ports);
  const followUps = new FollowUps(ports.scheduler);
  const registrations = new NodeRegistrations(ports);
  const ranges = new DispatchRanges(ports, () => awaited.isEmpty && followUps.isEmpty && !registrations.hasWork);
  const dispatcher: Dispatcher = new Dispatcher(state, {
    ...options,
    now,
    timers,
    advisories,
    awaited,
    ranges,
    onConsumerLeft,
    isStreamByPolicy: (queue) => isStreamByPolicy(options, queue),
    onAckTimeout: (consumer) => overdue.returnOverdue(consumer),
  });
  const writer = new SettlementWriter(ports);
  const settlements = new MasterSettlements(ports, dispatcher, writer);
  const overdue = new OverdueDeliveries(ports, dispatcher, writer);
  const consumers = new NodeConsumers(awaited, dispatcher, registrations);
  const waitingQueues = new WaitingQueues(awaited, dispatcher, followUps);
  const attachments = new Attachments({ ...ports, awaited, consumers, followUps, registrations, waitingQueues });
  const changes = new DeclarationChanges(ports, settlements);
  const collectors = new TopicCollectors(ports, changes);
  const streams = new StreamDeclarations(ports, changes);
  return {
    ...ports,
    starts,
    attachments,
    awaited,
    waitingQueues,
    consumers,
    registrations,
    leaseExpiry: new LeaseExpiry(ports, attachments, awaited),
    dispatcher,
    ranges,
    writer,
    settlements,
    expired,
    copier: new RecordCopier(ports),
    changes,
    collectors,
    streams,
    router: new TopicRouter(ports, changes, collectors, streams),
    distribution: new TopicDistribution(ports, topicDispatcher),
    topicDispatcher,
    advisories,
  };
}

function addOtherParts(context: MasterContext, gap: MastershipGap): NamedParts {
  const corrections = {
    scheduleCorrection: new ScheduleCorrection(context),
    expiryCorrection: new ExpiryCorrection(context),
  };
  const timekeeping = new Timekeeping(context, corrections, gap);
  const sendLimits = new SendLimits(context);
  const receiver = new TopicReceiver(context);
  const declared = new DeclaredQueues(context);
  const requests = new ConsumerRequests(context, declared);
  const clientIds = new ClientIds(context);
  const grants = new Grants(context, context.dispatcher, (node, pull) => requests.isJoining(node, pull));
  const branchSender = new BranchSender(context);
  const handled = { timekeeping, sendLimits, receiver, declared, requests, clientIds, grants, branchSender };
  const handler = new NodeMessageHandler(context, handled);
  const queueAdmin = new QueueAdmin(context);
  const expiry = new Expiry(context);
  const links = new LocalBrokerHolder(context, () => timekeeping.steadyMs);
  return {
    ...context,
    inbox: new NodeInbox(context, handler, receiver),
    sendLimits,
    receiver,
    declared,
    requests,
    clientIds,
    grants,
    branchSender,
    queueAdmin,
    expiry,
    idleBindings: new IdleBindingExpiry(context, timekeeping, expiry, queueAdmin),
    idleQueues: new IdleQueues(context, queueAdmin),
    overflow: new QueueOverflow(context),
    aliases: new AliasForwarder(context, queueAdmin, (queue) => links.current?.binder.isWanted(queue) === true),
    schedules: new Schedules(context),
    ...corrections,
    timekeeping,
    links,
  };
}
