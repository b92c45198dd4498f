import type { Broker } from '@lockstep/core';
import { ReplicatedLog } from '@lockstep/raft-log';
import type { StateMachine } from '@lockstep/raft-log';

import { listenerUris } from '../clients/failover-uri.ts';
import type { NodeLimits } from '../limits/node-limits.ts';
import type { BrokerRunner } from '../runner/broker-runner.ts';
import { createRecoveryMachine } from '../standby/recovery-machine.ts';
import type { BrokerNodeOptions } from './node-options.ts';
import type { BoundListener } from './running-node.ts';

interface NodeLogParts {
  readonly limits: NodeLimits;
  readonly broker: Broker;
  readonly runner: BrokerRunner;
  readonly machine: StateMachine;
  /** This node's listeners. The other members tell their clients these addresses, for a fail-over. */
  readonly listeners: readonly BoundListener[];
}

/** Opens the replicated log with the node's options. The log calls `machine` already while it recovers its data. */
export function openNodeLog(options: BrokerNodeOptions, parts: NodeLogParts): Promise<ReplicatedLog> {
  const { cluster, clock } = options;
  const { limits, broker, runner, machine, listeners } = parts;
  const isWitness = cluster.witness ?? false;
  return ReplicatedLog.open({
    clock,
    random: options.random,
    disk: options.disk,
    network: options.network,
    log: options.log,
    broker: options.broker,
    node: options.node,
    members: cluster.members,
    listen: cluster.listen,
    secret: cluster.secret,
    tls: cluster.tls ?? null,
    witness: isWitness,
    levelMax: options.levelMax ?? null,
    holdsLevel: cluster.holdsFeatureLevel ?? false,
    about: isWitness ? '' : listenerUris(listeners),
    machine,
    recoveryMachine: () => createRecoveryMachine(clock),
    formerClusters: () => broker.replica.state.recoveries.successions.map(({ clusterId }) => clusterId),
    program: options.version,
    onReplicated: (member, tookMs) => runner.traffic.countReplication(member, tookMs),
    observeRaft: options.observeRaft,
    checksInvariants: options.checksInvariants ?? false,
    settings: {
      electionMs: cluster.electionMs,
      heartbeatMs: cluster.heartbeatMs,
      refusedMeansDead: cluster.refusedMeansDead,
      ...options.journal,
      ...limits.log,
      ...options.logSettings,
    },
  });
}
