import type { TurnList } from '@lockstep/kernel';
import { StreamedMessageReader } from '../model/commands/streamed-message-reader.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { MastershipGap } from '../time/broker-time.ts';
import type { Timers } from '../time/timers.ts';
import { Advisories } from './advisories.ts';
import type { AttachedNode } from './attached-node.ts';
import { Attachments } from './attachments.ts';
import { ClientIds } from './client-ids.ts';
import { ConsumerMarks } from './consumer-marks.ts';
import type { DispatchConsumer } from './dispatch/queue-dispatch.ts';
import { Dispatcher } from './dispatch/dispatcher.ts';
import { EarlyPublications } from './early-publications.ts';
import { EdgeConnection } from './edge-connection.ts';
import type { ExpiredCounts } from './expired-counts.ts';
import { LeaseExpiry } from './lease-expiry.ts';
import { MasterLinkPort } from './master-link-port.ts';
import { MasterSettlements } from './master-settlements.ts';
import { Timekeeping } from './timekeeping.ts';
import { MastershipStarts } from './mastership-starts.ts';
import type { NodeMessageHandlerParts } from './node-message-handler.ts';
import { Proposer } from './proposer.ts';
import type { CommandLog } from './proposer.ts';
import { QueueAdmin } from './queue-admin.ts';
import { QueueOverflow } from './queue-overflow.ts';
import { RecordCopier } from './record-copier.ts';
import { SendLimits } from './send-limits.ts';
import { SettlementWriter } from './settlement-writer.ts';
import { StoreLimits } from './store-limits.ts';
import { StreamProposals } from './stream-proposals.ts';
import { TopicBacklogs } from './topic-backlogs.ts';
import { TopicDispatcher } from './topic-dispatcher.ts';
import { TopicDistribution } from './topic-distribution.ts';

/** What a mastership gets from its broker. */
export interface MastershipPorts {
  readonly state: ReplicatedState;
  /** `wallMs` is the logical broker's time. */
  readonly options: BrokerOptions;
  readonly names: DestinationNames;
  readonly log: CommandLog;
  /** Due ones run before `flush`. They are cancelled when the mastership ends. */
  readonly timers: Timers;
  /** The time between the previous mastership and this one. */
  readonly gap: MastershipGap;
  readonly expired: ExpiredCounts;
}

/** The parts of one mastership. Those that handle the nodes' messages are in `NodeMessageHandlerParts`. */
export interface MastershipParts extends NodeMessageHandlerParts {
  readonly starts: MastershipStarts;
  readonly connections: ReadonlyMap<string, EdgeConnection>;
  /** Returns the node's connection, and creates it if necessary. */
  readonly connectionOf: (node: string) => EdgeConnection;
  readonly marks: ConsumerMarks;
  readonly expired: ExpiredCounts;
  readonly limits: StoreLimits;
  readonly overflow: QueueOverflow;
  readonly copier: RecordCopier;
  readonly queueAdmin: QueueAdmin;
  readonly createLinks: (startPosition: number) => MasterLinkPort;
}

export function createMastershipParts(ports: MastershipPorts, turns: TurnList<boolean>): MastershipParts {
  const { state, options, names, log, timers, gap, expired } = ports;
  const { node, policyOf, records, duplicateAgeMs, wallMs: now } = options;
  const proposer = new Proposer(log, state.applied);
  const starts = new MastershipStarts(proposer, options);
  const toNodes = createNodeOutput(state, options, starts, { proposer, now, timers });
  const { byNode, connections, connectionOf, topicDispatcher, distribution, advisories } = toNodes;
  const canDispatch = (queue: string): boolean => attachments.canDispatch(queue);
  const onAckTimeout = (consumer: DispatchConsumer): void => timekeeping.returnOverdue(consumer);
  const dispatcher = new Dispatcher(state, { ...options, canDispatch, now, timers, advisories, onAckTimeout });
  const settlements = new MasterSettlements(proposer, dispatcher, names, state.copies);
  const marks = new ConsumerMarks(state, names, proposer, turns);
  const attachments = new Attachments(state, dispatcher, marks, options.servingNodes(), turns);
  const limits = new StoreLimits(state, options, new StreamedMessageReader(names));
  const shared = {
    ...{ state, options, names, proposer, now, timers, dispatcher, settlements, limits },
    ...{ topicDispatcher, distribution, connections, advisories, turns },
  };
  const leaseExpiry = new LeaseExpiry(state, proposer, turns);
  const topicBacklogs = new TopicBacklogs({
    ...shared,
    awaitedFor: (queue) => attachments.findAwaitedFor(queue),
    isAttached: (name) => (byNode.get(name)?.attachedNode ?? null) !== null,
    hasLeaseExpired: (name) => leaseExpiry.hasExpired(name),
    subscribe: (attachedNode, request) => attachments.subscribe(attachedNode, request),
    idleFromMs: () => timekeeping.idleFromMs,
    expireQueue: (queue) => timekeeping.expiry.expireAll(queue) && queueAdmin.forget(queue) !== null,
  });
  const { router, changes } = topicBacklogs;
  const writer = new SettlementWriter(state, names, policyOf, now);
  const timed = { node, records, policyOf, expired, duplicateAgeMs, canDispatch, starts, writer, router, gap };
  const timekeeping = new Timekeeping({ ...shared, ...timed });
  const queueAdmin: QueueAdmin = new QueueAdmin(state, dispatcher, names, proposer, changes, starts);
  return {
    ...{ state, proposer, now, starts, connections: byNode, connectionOf, dispatcher, marks, attachments },
    ...{
      limits,
      topicDispatcher,
      distribution,
      topicBacklogs,
      advisories,
      timekeeping,
      expired,
      queueAdmin,
      leaseExpiry,
    },
    proposals: new StreamProposals(shared, writer),
    clientIds: new ClientIds({
      turns,
      send: (name, message) => connectionOf(name).send(message),
      canDispatch,
      consumersOf: (destination) => dispatcher.consumersOf(destination),
      removeClaim: ({ receiver, key }) => attachments.unsubscribe(receiver as AttachedNode, key),
    }),
    sendLimits: new SendLimits(options, connections),
    copier: new RecordCopier(state, proposer, options),
    overflow: new QueueOverflow(state, options, dispatcher, settlements, advisories),
    createLinks: (startPosition) =>
      new MasterLinkPort({
        ...{ ...shared, router, startPosition },
        awaited: () => attachments.awaited,
        now: () => timekeeping.steadyMs,
      }),
  };
}

/** Creates the connections to the nodes, and the parts that send topic messages and advisories through them. */
function createNodeOutput(
  state: ReplicatedState,
  options: BrokerOptions,
  starts: MastershipStarts,
  { proposer, now, timers }: { readonly proposer: Proposer; readonly now: () => number; readonly timers: Timers },
) {
  const { node, advisoryOf } = options;
  const byNode = new Map<string, EdgeConnection>();
  const connections = (): Iterable<EdgeConnection> => byNode.values();
  const connectionOf = (name: string): EdgeConnection => {
    let connection = byNode.get(name);
    if (connection === undefined) byNode.set(name, (connection = new EdgeConnection(name)));
    return connection;
  };
  const topicDispatcher = new TopicDispatcher(new EarlyPublications(state.streams.keys(), options));
  const distribution = new TopicDistribution({
    state,
    options,
    proposer,
    timers,
    topicDispatcher,
    connections: byNode,
  });
  const epoch = (): number => starts.startPosition ?? 0;
  const advisories = new Advisories({ node, advisoryOf, topics: topicDispatcher, now, connections, epoch });
  return { byNode, connections, connectionOf, topicDispatcher, distribution, advisories };
}
