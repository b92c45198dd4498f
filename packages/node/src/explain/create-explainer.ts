import { defaultPolicyOf } from '@lockstep/core';
import type { Broker, ReachedQuota } from '@lockstep/core';
import { hostOf, isForwardQueue, isTopic, retainedQueueName } from '@lockstep/kernel';

import type { NodeParts } from '../assembly/node-parts.ts';
import { reachableVoters } from '../status/node-status.ts';
import { Explainer } from './explainer.ts';
import type { ExplainerPorts } from './explainer.ts';
import type { AskableLinks } from './explain-input.ts';

/** Creates the explainer of a node. */
export function createExplainer(parts: NodeParts, links: AskableLinks, trendOf: ExplainerPorts['trendOf']): Explainer {
  const { options, log, requests, broker, runner, status, readiness } = parts;
  const { node, clock, journal, limits } = options;
  return new Explainer({
    node,
    clock,
    broker,
    requests,
    links,
    trendOf,
    topicBacklogBytes: limits.topicBacklogBytes,
    isSpooled: (topic) =>
      (limits.topicSpoolBytes ?? 0) > 0 && options.destinations?.hasSlowSubscriberPolicy?.(topic) !== true,
    topicDrops: () => parts.topicDrops.list(),
    readRecords: (positions) => log.readPayloads(positions),
    policyOf: (destination) => options.destinations?.policyOf(destination) ?? defaultPolicyOf(destination),
    master: () => status().master,
    whyNoMaster: () => {
      const { reached, missing, needed } = reachableVoters(log.status);
      const { reason: text, waiting } = readiness();
      return { text, details: { reached, missing, needed, ...waiting } };
    },
    clients: () => parts.clientLimits.connections.open,
    waiting: () => status().waiting ?? null,
    isStalled: () => runner.isStalled,
    memoryWait: () => runner.memory.waitReason,
    client: (session) => runner.sessions.client(session),
    waitingFor: (destination) => runner.sessions.waitingFor(destination),
    largestSenders: (destination) => runner.sessions.largestSenders(destination),
    leaseLeftMs: (member) => runner.masterService.leaseLeftMs(member),
    intake: () => ({
      storeBytes: broker.replica.storeBytes,
      storeBytesMax: journal.hardLimitBytes ?? Infinity,
      indexBytes: broker.replica.indexBytes,
      indexBytesMax: limits.indexBytes,
      disk: log.disk.state,
      quotasFor: (destination, size) => quotasFor(broker, destination, size),
    }),
  });
}

function quotasFor({ master, replica }: Broker, destination: string, size: number): readonly ReachedQuota[] {
  if (master === null) return [];
  const isStream = isTopic(destination)
    ? replica.hasQueue(retainedQueueName(destination))
    : replica.isStream(destination);
  const isForwarded = isForwardQueue(destination) || replica.hasRemoteDemand(destination);
  const recent = master.admission.reachedQuotas
    .filter(({ host }) => host === null || host === hostOf(destination))
    .filter(({ owner }) => (owner !== 'streams' || isStream) && (owner !== 'forwards' || isForwarded));
  const next = master.admission.quotaFor({ destination, size });
  return next === null ? recent : [next, ...recent];
}
