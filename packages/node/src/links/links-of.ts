import type { Broker } from '@lockstep/core';
import { MasterLinks } from '@lockstep/federation';
import type {
  BrokerLinks,
  BrokerLinksOptions,
  ConnectionHost,
  LocalStore,
  MasterLinksOptions,
} from '@lockstep/federation';
import type { NodeId } from '@lockstep/kernel';
import type { MemberQuestions, ReplicatedLog } from '@lockstep/raft-log';

import type { SessionHost } from '../session-host.ts';
import type { BrokerNodeOptions } from '../node-options.ts';
import { BacklogService } from './backlog-service.ts';
import { dialLink, LinkConnector } from './link-connector.ts';
import { LinkService } from './link-service.ts';
import { LinkListener } from './link-listener.ts';
import { NodeLinks } from './node-links.ts';

export interface LinkedNode {
  readonly options: BrokerNodeOptions;
  readonly log: ReplicatedLog;
  readonly broker: Broker;
  readonly questions: MemberQuestions;
  readonly host: SessionHost;
  /** The master as this node knows it; null: none. */
  readonly master: () => NodeId | null;
}

/** A node's part in the network of brokers. */
export interface NodeLinking {
  readonly links: NodeLinks;
  readonly listener: LinkListener;
  readonly linkService: LinkService;
  readonly backlogs: BacklogService;
}

export function createNodeLinking({ options, log, broker, questions, host, master }: LinkedNode): NodeLinking {
  const { node, clock, random, network, log: logger, links: linkOptions, access } = options;
  const ports = {
    network,
    clock,
    random,
    ...(linkOptions?.dialOf === undefined ? {} : { dialOf: linkOptions.dialOf }),
  };
  const connector = new LinkConnector({
    broker: options.broker,
    clock,
    dial: (link, address) => dialLink(link, ports, address),
    storeOf: (link) => localStore(broker, link),
    now: () => broker.master?.links?.now() ?? clock.wallMs(),
  });
  const links: NodeLinks = new NodeLinks(linkOptions?.settings ?? [], {
    broker: options.broker,
    clock,
    logger,
    open: (networkOptions, connections) =>
      openLinks(broker, { broker: options.broker, random }, networkOptions, connections),
    isMaster: () => broker.isMaster,
    hasLinked: () => broker.replica.hasLinked,
    dial: (link) => connector.connect(link),
    bridges: connector,
    advise: (advisoryEvent) => host.publishAdvisory(advisoryEvent),
    idOfTransfer: (series, number) => broker.replica.idOfTransfer(series, number),
    wake: () => host.wakeFor(links),
  });
  host.setLinks(links);
  const listener = new LinkListener({
    logger,
    master,
    isMaster: () => broker.isMaster,
    dial: (masterId) => log.dialChannel(masterId, 'link'),
    accept: (connection) => links.accept(connection),
  });
  access?.onChange(() => listener.recheckAccess());
  const linkService = new LinkService({
    node,
    questions,
    links,
    members: () => log.status.members,
    drained: (link) => connector.drainProgress(link),
  });
  const backlogs = new BacklogService({
    questions,
    links,
    records: log,
    firstPosition: (name) => broker.master?.links?.backlogs.firstPosition(name) ?? null,
  });
  return { links, listener, linkService, backlogs };
}

function localStore(broker: Broker, link: string): LocalStore {
  return {
    bound: () => broker.master?.links?.bound(link) ?? null,
    countFree: (queue) => {
      const capacity = broker.master?.links?.capacityFor(queue);
      return capacity === undefined ? 0 : capacity.queueSpace - capacity.arriving;
    },
    refusalOf: (destination, size) => broker.master?.links?.limits.refusalOfReceived({ destination, size }) ?? null,
  };
}

function openLinks(
  broker: Broker,
  self: Pick<MasterLinksOptions, 'broker' | 'random'>,
  options: BrokerLinksOptions,
  host: ConnectionHost,
): BrokerLinks | null {
  const port = broker.master?.links ?? null;
  return port === null ? null : new MasterLinks(port, { ...options, ...self }, host);
}
