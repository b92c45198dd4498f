import { defaultPolicyOf } from '@lockstep/core';

import type { NodeParts } from '../node-parts.ts';
import { reachableVoters } from '../node-status.ts';
import { Explainer } from './explainer.ts';
import type { AskableLinks } from './explain-input.ts';

/** Creates the explainer of a node. */
export function createExplainer(parts: NodeParts, links: AskableLinks): Explainer {
  const { options, log, requests, broker, runner, status, readiness } = parts;
  const { node, clock, journal, limits } = options;
  return new Explainer({
    node,
    clock,
    broker,
    requests,
    links,
    topicBacklogBytes: limits.topicBacklogBytes,
    topicDrops: () => parts.topicDrops.list(),
    readRecords: (positions) => log.readPayloads(positions),
    policyOf: (destination) => options.destinations?.policyOf(destination) ?? defaultPolicyOf(destination),
    master: () => status().master,
    whyNoMaster: () => {
      const { reached, missing, needed } = reachableVoters(log.status);
      const { reason: text, waiting } = readiness();
      return { text, details: { reached, missing, needed, ...waiting } };
    },
    clients: () => status().connections,
    waiting: () => status().waiting ?? null,
    isStalled: () => runner.isStalled,
    client: (session) => runner.sessions.client(session),
    leaseLeftMs: (member) => runner.masterService.leaseLeftMs(member),
    intake: () => ({
      storeBytes: broker.replica.storeBytes,
      storeBytesMax: journal.hardLimitBytes ?? Infinity,
      indexBytes: broker.replica.indexBytes,
      indexBytesMax: limits.indexBytes,
      disk: log.disk.state,
    }),
  });
}
