import { Broker, defaultBrokerOptions, defaultPolicyOf } from '@lockstep/core';
import type { TopicDropListener } from '@lockstep/core';
import type { ReplicatedLog } from '@lockstep/raft-log';
import { advisoryMessage, isSentToDeclaredQueue, jobsDeletedBy, messageFilter } from '@lockstep/stomp-server';

import type { NodeLimits } from './node-limits.ts';
import type { BrokerRunner } from './broker-runner.ts';
import type { BrokerNodeOptions, NodeAccess } from './node-options.ts';
import { createDestructionLog } from './watch/destruction-log.ts';

export interface NodeBrokerPorts {
  /** Identifies this process. */
  readonly run: string;
  readonly limits: NodeLimits;
  /** Null until the log is open. */
  readonly openedLog: () => ReplicatedLog | null;
  /** Asserts that the log is open. */
  readonly log: () => ReplicatedLog;
  readonly runner: () => BrokerRunner;
  readonly onTopicDrop: TopicDropListener;
  readonly arePoliciesInForce: () => boolean;
}

/** By the map of hosts, which each change of the settings replaces. */
const limitedCounts = new WeakMap<object, number>();

function countLimited(hosts: NodeAccess['virtualHosts']): number {
  if (hosts === undefined) return 0;
  if (!limitedCounts.has(hosts))
    limitedCounts.set(hosts, [...hosts.values()].filter(({ maxBytes }) => maxBytes > 0).length);
  return limitedCounts.get(hosts)!;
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
    monotonicMs: () => clock.monotonicMs(),
    featureLevel: () => openedLog()?.level ?? 1,
    checksInvariants: options.checksInvariants ?? false,
    filterOf: messageFilter,
    jobsEndedBy: jobsDeletedBy,
    onFirstDestroyed: createDestructionLog(clock, options.log),
    advisoryOf: (advisory) => advisoryMessage(advisory, options.broker),
    records: {
      payload: (position) => log().payload(position),
      read: (positions) =>
        void log()
          .readPayloads(positions)
          .then((read) => runner().recordsRead(positions, read)),
    },
    mayRead: (session, queue) => runner().sessions.mayRead(session, queue),
    mayJoin: (queue, topics) => options.access?.mayJoin?.(queue, topics) ?? true,
    isSentToDeclaredQueue,
    hasQueueLimits: () => destinations?.limitsQueues ?? false,
    hasStreamPolicies: () => destinations?.hasStreams ?? false,
    retainedTopics: () => destinations?.retainedTopics ?? [],
    retentionRules: () => destinations?.retentionRules ?? [],
    arePoliciesInForce: ports.arePoliciesInForce,
    deletesIdleQueues: () => destinations?.deletesIdleQueues ?? false,
    policyOf: (destination) => destinations?.policyOf(destination) ?? defaultPolicyOf(destination),
    hostBytesMax: (name) => options.access?.virtualHosts?.get(name)?.maxBytes || Infinity,
    limitedHostCount: () => countLimited(options.access?.virtualHosts),
    collectors: () => destinations?.collectors ?? [],
    storeBytesMax: options.journal.hardLimitBytes ?? Infinity,
    ...limits.broker,
    diskRoom: () => openedLog()?.disk.room ?? defaultBrokerOptions.diskRoom(),
    sendsRefused: () => {
      const state = openedLog()?.disk.state;
      return state?.pressure === 'hard' ? state.reason : null;
    },
    servingNodes: () => [options.node, ...(openedLog()?.otherStateHolders ?? [])],
    topicBacklogBytesMax: options.limits.topicBacklogBytes,
    onTopicDrop: ports.onTopicDrop,
  });
  if (destinations === undefined) return broker;
  destinations.onReload = () => {
    broker.edge.handlePolicyChange();
    broker.master?.updateCollectors();
    if (openedLog() !== null) runner().wake();
  };
  return broker;
}
