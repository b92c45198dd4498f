import { Broker, defaultBrokerOptions, defaultPolicyOf, retainsMessages } from '@lockstep/core';
import type { BrokerOptions, SettingsRevision, SpoolPort, TopicDropListener } from '@lockstep/core';
import type { ReplicatedLog } from '@lockstep/raft-log';
import {
  advisoryMessage,
  isSentToDeclaredQueue,
  schedulesDeletedBy,
  messageFilter,
  storedTimeToLiveOf,
} from '@lockstep/stomp-server';

import { storeWarningShare } from '../alarms/limit-alarms.ts';
import type { AppliedSettings } from '../settings/applied-settings.ts';
import { DestinationPolicies } from '../settings/destination-policies.ts';
import type { NodeLimits } from '../limits/node-limits.ts';
import type { VoterDisks } from '../master/voter-disks.ts';
import type { BrokerRunner, BrokerRunnerOptions } from '../runner/broker-runner.ts';
import type { BrokerNodeOptions, NodeAccess } from './node-options.ts';
import { createDestructionLog } from '../watch/destruction-log.ts';

export interface NodeBrokerPorts {
  /** Identifies this process. */
  readonly run: string;
  readonly limits: NodeLimits;
  /** Null until the log is open. */
  readonly openedLog: () => ReplicatedLog | null;
  /** Asserts that the log is open. */
  readonly log: () => ReplicatedLog;
  readonly runner: () => BrokerRunner;
  /** Null until the log is open. */
  readonly voterDisks: () => VoterDisks | null;
  readonly spool: SpoolPort;
  readonly onTopicDrop: TopicDropListener;
  readonly onNodeStart: () => void;
  readonly settings: () => AppliedSettings;
}

/**
 * Caches the number of virtual hosts that have `maxBytes`. The key is the map of hosts, which each change of the
 * settings replaces.
 */
const limitedCounts = new WeakMap<object, number>();

function countLimited(hosts: NodeAccess['virtualHosts']): number {
  if (hosts === undefined) return 0;
  if (!limitedCounts.has(hosts))
    limitedCounts.set(hosts, [...hosts.values()].filter(({ maxBytes }) => maxBytes > 0).length);
  return limitedCounts.get(hosts)!;
}

/** Caches the policies of earlier revisions of the settings. */
const earlierPolicies = new WeakMap<SettingsRevision, DestinationPolicies>();

/** See `BrokerOptions.retainedUntilMs`. */
function findEndOfRetention(settings: AppliedSettings, topic: string): number | null {
  const before = settings.revisions.at(-2);
  if (before === undefined) return null;
  if (!earlierPolicies.has(before))
    earlierPolicies.set(before, new DestinationPolicies(settings.propose(before.document)?.destinations ?? []));
  return retainsMessages(earlierPolicies.get(before)!.policyOf(topic)) ? settings.current.atMs : null;
}

/** Creates the node's `Broker`, and connects it with the log and the sessions, which are created later. */
export function createNodeBroker(options: BrokerNodeOptions, ports: NodeBrokerPorts): Broker {
  const { clock, destinations, duplicates } = options;
  const { run, limits, openedLog, log, runner } = ports;
  const broker = new Broker({
    ...defaultBrokerOptions,
    node: options.node,
    run,
    wallMs: () => clock.wallMs(),
    duplicateIdsMax: duplicates?.idsMax ?? defaultBrokerOptions.duplicateIdsMax,
    duplicateAgeMs: duplicates?.ageMs ?? defaultBrokerOptions.duplicateAgeMs,
    hashedIdBytesMax: (duplicates?.idsMax ?? null) === null ? limits.hashedIdBytesMax : 0,
    monotonicMs: () => clock.monotonicMs(),
    onNodeStart: ports.onNodeStart,
    featureLevel: () => openedLog()?.level ?? 1,
    checksInvariants: options.checksInvariants ?? false,
    rangeMessages: options.rangeMessages ?? defaultBrokerOptions.rangeMessages,
    syncsEveryWrite: options.journal.fsync === 'always',
    filterOf: messageFilter,
    schedulesEndedBy: schedulesDeletedBy,
    timeToLiveOf: storedTimeToLiveOf,
    onFirstDestroyed: createDestructionLog(clock, options.log),
    advisoryOf: (advisory) => advisoryMessage(advisory, options.broker),
    records: {
      payload: (position) => log().payload(position),
      read: (positions) =>
        void log()
          .readPayloads(positions)
          .then((read) => runner().recordsRead(positions, read)),
    },
    grantedPrefixes: (session) => runner().sessions.grantedPrefixes(session),
    mayRead: (session, queue) => runner().sessions.mayRead(session, queue),
    mayJoin: (queue, topics) => options.access?.mayJoin?.(queue, topics) ?? true,
    isSentToDeclaredQueue,
    hasQueueLimits: () => destinations?.limitsQueues ?? false,
    hasStreamPolicies: () => destinations?.hasStreams ?? false,
    retainedTopics: () => destinations?.retainedTopics ?? [],
    retentionRules: () => destinations?.retentionRules ?? [],
    retainedUntilMs: (topic) => findEndOfRetention(ports.settings(), topic),
    arePoliciesInForce: () => ports.settings().isInForce,
    deletesIdleQueues: () => destinations?.deletesIdleQueues ?? false,
    policyOf: (destination) => destinations?.policyOf(destination) ?? defaultPolicyOf(destination),
    hostBytesMax: (name) => options.access?.virtualHosts?.get(name)?.maxBytes || Infinity,
    limitedHostCount: () => countLimited(options.access?.virtualHosts),
    collectors: () => destinations?.collectors ?? [],
    storeBytesMax: options.journal.hardLimitBytes ?? Infinity,
    ...limits.broker,
    memoryShare: () => runner().memory.share,
    ...diskOptionsOf(ports),
    servingNodes: () => [options.node, ...(openedLog()?.otherStateHolders ?? [])],
    topicBacklogBytesMax: options.limits.topicBacklogBytes,
    spool: ports.spool,
    onTopicDrop: ports.onTopicDrop,
  });
  if (destinations === undefined) return broker;
  destinations.onReload = () => {
    broker.edge.handlePolicyChange();
    broker.master?.handlePolicyChange();
    if (openedLog() !== null) runner().wake();
  };
  return broker;
}

/** Connects the runner's control of memory with the gauge and the log. */
export function memoryOptionsOf(
  { memoryGauge: gauge }: BrokerNodeOptions,
  { limits, openedLog }: Pick<NodeBrokerPorts, 'limits' | 'openedLog'>,
  { replica }: Broker,
): Pick<BrokerRunnerOptions, 'output' | 'memory'> {
  const countNodes = (): number => 1 + (openedLog()?.otherStateHolders.length ?? 0);
  const releaseCaches = (): void => openedLog()?.releaseCaches();
  const { indexBytesMax, heapBytesMax } = limits.broker;
  const isStateFull = (): boolean =>
    Math.max(replica.indexBytes / indexBytesMax, replica.state.costs.all.heapBytes / heapBytesMax) > storeWarningShare;
  return { output: limits.output, memory: { limit: limits.memory, gauge, countNodes, isStateFull, releaseCaches } };
}

/** Combines the limits of this node's disk with the room of the other voters. */
function diskOptionsOf({
  openedLog,
  voterDisks,
}: NodeBrokerPorts): Pick<BrokerOptions, 'diskRoom' | 'isWitnessFull' | 'sendsRefused'> {
  let own = defaultBrokerOptions.diskRoom();
  let combined = own;
  return {
    diskRoom() {
      const measured = openedLog()?.disk.room ?? own;
      // A new object renews the allowance of `spareBytes`, so there is one only for each measurement of the own disk.
      if (measured === own) return combined;
      own = measured;
      combined = { ...own, spareBytes: Math.min(own.spareBytes, voterDisks()?.spareBytes ?? Infinity) };
      return combined;
    },
    isWitnessFull: () => voterDisks()?.isWitnessFull === true,
    sendsRefused(pendingBytes) {
      const disks = voterDisks();
      const state = openedLog()?.disk.state;
      if (state?.pressure === 'hard' && disks?.isWitnessFull !== true) return state.reason;
      return disks?.refusalOf(pendingBytes) ?? null;
    },
  };
}
