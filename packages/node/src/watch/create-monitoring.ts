import { policyDestinationOf } from '@lockstep/core';
import { isDefaultDeadLetterQueue, isNamedDestination, topicOfRetained } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { AlarmPolicies } from '../alarms/alarm-policy.ts';
import { AlarmRegistry } from '../alarms/alarm-registry.ts';
import { AlarmService } from '../alarms/alarm-service.ts';
import { ClockAlarms, clockDifferenceAlarms, linkedClockAlarms } from '../alarms/clock-alarms.ts';
import { createWaitingClientsCheck, stallAlarm, SubscriberAlarms } from '../alarms/client-alarms.ts';
import { ConnectionAlarms } from '../alarms/connection-alarms.ts';
import { duplicateAlarms } from '../alarms/duplicate-alarms.ts';
import { LargestQueues } from '../alarms/largest-queues.ts';
import { createMemoryCheck } from '../memory/memory-alarm.ts';
import { createClientLimitChecks, storeAlarms } from '../alarms/limit-alarms.ts';
import {
  backlogAlarms,
  endedSubscriptionAlarms,
  overflowAlarms,
  linkAlarms,
  obstacleAlarms,
  oversizeAlarms,
  refusalAlarms,
} from '../alarms/link-alarms.ts';
import { memberAlarms } from '../alarms/member-alarms.ts';
import { QueueAlarms } from '../alarms/queue-alarms.ts';
import { UserAlarms } from '../alarms/user-alarms.ts';
import {
  diskAlarms,
  fillingWitnessAlarms,
  fullSlaveAlarms,
  pausedAlarm,
  witnessDiskAlarms,
} from '../alarms/disk-alarms.ts';
import type { AlarmCheck } from '../alarms/types.ts';
import type { Explainer } from '../explain/explainer.ts';
import { BrokerHistory } from '../history/broker-history.ts';
import type { NodeLinking } from '../links/links-of.ts';
import type { NodeParts } from '../assembly/node-parts.ts';
import { gateAlarms, lostEndAlarms, standbyAlarms } from '../standby/standby-alarms.ts';
import { EventFeed } from './event-feed.ts';
import { BrokerOverview } from './broker-overview.ts';
import { figuresEvent, nodesEvent } from './events.ts';
import type { FiguresEvent } from './events.ts';
import type { NodeDetails } from './node-details.ts';
import { RateMeter, withoutFirstReading } from './rates.ts';
import { AccountAlarms } from '../alarms/account-alarms.ts';
import { branchAlarms } from '../alarms/branch-alarms.ts';

/** Monitoring for operators, available on every node. */
export interface Monitoring {
  readonly alarms: AlarmService;
  readonly events: EventFeed;
  readonly history: BrokerHistory;
  readonly overview: Pick<BrokerOverview, 'versions'>;
  /** Asks all nodes that serve clients. */
  readonly nodeDetails: () => Promise<readonly NodeDetails[]>;
}

/** Creates the monitoring of a node. */
export function createMonitoring(parts: NodeParts, linking: NodeLinking, explainer: Explainer): Monitoring {
  const { options, broker, requests, runner, status } = parts;
  const { node, clock } = options;
  const isMaster = (): boolean => broker.isMaster;
  const overview = new BrokerOverview({
    requests,
    version: options.version,
    own: () => {
      const { connections, disk } = status();
      return { node, connections, disk, ...runner.traffic.counts };
    },
    amounts: () => broker.status.messageTotals,
    isMaster,
  });
  const alarms = createAlarms(parts, linking, explainer);
  const events = new EventFeed(clock, [
    { event: 'nodes', always: false, read: async () => nodesEvent(status()) },
    { event: 'figures', always: true, read: withoutFirstReading(createFiguresReader(overview, clock), clock) },
    { event: 'links', always: false, read: () => linking.links.list() },
    { event: 'alarms', always: false, read: async () => (await alarms.list()).items },
  ]);
  const history = new BrokerHistory({
    clock,
    disk: options.disk,
    spareDiskBytes: () => parts.log.disk.room.spareBytes,
    requests,
    isMaster,
    followQueues: () => broker.status.followQueues(),
    generationOf: (name) => broker.replica.generationOf(name),
    readFigures: createFiguresReader(overview, clock),
  });
  requests.nodeDetails.serve(async () => [{ node, masters: status().masters, ...(await options.describeProcess?.()) }]);
  const nodeDetails = async (): Promise<readonly NodeDetails[]> => (await requests.nodeDetails.collect()).items;
  return { alarms, events, history, overview, nodeDetails };
}

function createAlarms(
  parts: NodeParts,
  { links, backlogs, nodeLinks }: NodeLinking,
  explainer: Explainer,
): AlarmService {
  const { options, log, broker, requests, runner, clientLimits, status } = parts;
  const { node, clock, limits, access, cluster } = options;
  const isMaster = (): boolean => broker.isMaster;
  const accounts = new AccountAlarms(clock, () => broker.status.checkAccounts());
  const clocks = new ClockAlarms(clock);
  const asking = { node, requests, members: () => log.status.members };
  const connections = new ConnectionAlarms({ ...asking, isMaster, askMaster: () => log.members.view() });
  const users = access === undefined ? null : new UserAlarms({ ...asking, access, secret: cluster.secret, isMaster });
  const lookups = options.alarms?.lookups ?? (() => []);
  return new AlarmService({
    requests,
    clock,
    book: createAlarmRegistry(parts),
    finders: [
      () => {
        const { members, raft, holder, awaited, site, gate, isPaused } = log.status;
        if (gate !== undefined) return gateAlarms(node, gate);
        if (isPaused === true) return [];
        return memberAlarms({
          node,
          isMaster: broker.isMaster,
          members,
          isNew: raft === null,
          holder,
          awaited,
          hasRival: (site?.rival ?? null) !== null,
          isWitness: cluster.witness === true,
          removed: log.removedEntries,
          waiting: runner.masterOutage === null ? null : (status().waiting ?? null),
          unreachedMaster: runner.unreachedMaster,
          lookups: lookups(),
        });
      },
      () => standbyAlarms(log.status, broker.isMaster, cluster.standbyLagMs, cluster.witness),
      () => connections.check(),
      () => lostEndAlarms(log.status),
      lookups,
      createSpaceCheck(parts),
      () => parts.voterDisks.filling.flatMap((witness) => fillingWitnessAlarms(witness, log.status.members)),
      ...createClientLimitChecks(clock, clientLimits, limits),
      createMemoryCheck(clock, runner.memory, () => broker.replica.state.costs.memoryBytes),
      () => parts.hostLimits.findAlarms(broker.master?.admission ?? null),
      () => accounts.check(),
      () => duplicateAlarms(broker),
      () => branchAlarms(broker),
      () => linkAlarms(links.local),
      () => backlogAlarms(backlogs.local),
      () => endedSubscriptionAlarms(backlogs.endedSubscriptions),
      () => overflowAlarms(backlogs.overflows),
      () => oversizeAlarms(backlogs.oversized),
      () => refusalAlarms(links.refusals),
      () => obstacleAlarms(links.obstacles),
      ...createStallChecks(parts, nodeLinks, explainer),
      () => clocks.check(),
      () => users?.check() ?? [],
      () => clockDifferenceAlarms(broker.time.aheadMs),
      () => linkedClockAlarms(nodeLinks.compareTimes()),
      ...(options.alarms?.finders ?? []),
    ],
  });
}

function createAlarmRegistry({ options, log, requests, runner }: NodeParts): AlarmRegistry {
  requests.adviseAlarm.serve((change) => {
    runner.publishAdvisory({ kind: 'Alarm', destination: null, details: { ...change } });
    return true;
  });
  return new AlarmRegistry({
    node: options.node,
    clock: options.clock,
    log: options.log,
    publishAdvisory(advisoryEvent) {
      if (log.isWitness) void requests.adviseAlarm.ask(advisoryEvent.details);
      else runner.publishAdvisory(advisoryEvent);
    },
  });
}

function createSpaceCheck({ options, log, broker, voterDisks }: NodeParts): AlarmCheck {
  const largest = new LargestQueues(options.clock, broker.status);
  return () => {
    if (log.isPaused) return [pausedAlarm];
    if (log.isWitness) return witnessDiskAlarms(log.disk.state);
    const { messages, bytes } = broker.status.messageTotals;
    const ofStore = storeAlarms({
      broker,
      disk: log.disk.state,
      indexBytesMax: options.limits.indexBytes,
      storeBytesMax: options.journal.hardLimitBytes ?? Infinity,
      diskBytesMax: log.disk.room.capacityBytes,
      heapRatio: broker.master?.admission.heapRatio ?? 0,
      reached: broker.master?.admission.reachedQuotas ?? [],
      messageBytes: bytes / Math.max(1, messages),
    });
    // While SENDs are refused for a full store, the disk's alarm that they are slowed would mislead.
    const isRefusing = ofStore.some(({ code }) => code === 'store-full');
    const role = !broker.isMaster ? 'slave' : log.otherStateHolders.length === 0 ? 'alone' : 'master';
    const ofDisk = isRefusing ? [] : diskAlarms(log.disk.state, role);
    const findings = [...ofDisk, ...fullSlaveAlarms(voterDisks.fullSlaves), ...ofStore];
    return largest.addTo(findings);
  };
}

/** The checks that ask `explain` why messages do not move. */
function createStallChecks(
  { options, log, broker, runner }: NodeParts,
  links: NodeLinking['nodeLinks'],
  explainer: Explainer,
): readonly AlarmCheck[] {
  const { node, clock } = options;
  const policies: AlarmPolicies = {
    alarmAfterMs: (destination) => broker.edge.policyOf(destination).alarmAfter,
    adviseAlarmAfter(name, alarmAfterMs) {
      const destination = policyDestinationOf(name, topicOfRetained(name) ?? broker.replica.topicOf(name));
      if (!isNamedDestination(destination)) return null;
      return options.alarms?.adviseAlarmAfter?.(destination, alarmAfterMs) ?? null;
    },
  };
  const common = { clock, explainer, ...policies };
  const queues = new QueueAlarms({
    ...common,
    isMaster: () => broker.isMaster,
    followQueues: () => broker.status.followQueues(),
    hasRemoteDemand: (queue) => links.remoteDemand(queue).length > 0,
    oldestOf: (queue) => broker.status.oldestOf(queue),
    oldestDueOf: (queue) => broker.status.oldestDueOf(queue),
    isForDeadLetters: (queue) =>
      isDefaultDeadLetterQueue(queue) || options.destinations?.isForDeadLetters(queue) === true,
  });
  const subscribers = new SubscriberAlarms({ ...common, subscribers: () => broker.edge.eachBusySubscriber() });
  const checkWaitingClients = createWaitingClientsCheck(node, clock, explainer, () => {
    return { committed: log.raft?.commitIndex ?? 0, applied: broker.replica.applied };
  });
  return [
    () => queues.check(),
    () => subscribers.check(),
    () => {
      const lasting = log.isWitness ? [] : checkWaitingClients();
      return runner.isStalled ? [stallAlarm(node, log.isWitness)] : lasting;
    },
  ];
}

/** Each reader computes its rates since its own previous sample. */
function createFiguresReader(overview: BrokerOverview, clock: Clock): () => Promise<FiguresEvent> {
  const rateMeter = new RateMeter();
  return async () => {
    const figures = await overview.figures();
    return figuresEvent(figures, rateMeter.update(figures.nodes, clock.monotonicMs()), clock.wallMs());
  };
}
