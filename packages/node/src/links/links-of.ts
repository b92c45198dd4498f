import type { Broker } from '@lockstep/core';
import { absentLinks, Bridges, deleteSubscription, MasterLinks, SubscriptionKeeper } from '@lockstep/federation';
import type { LocalStore } from '@lockstep/federation';
import { defaultHost, hostOf, inHost, TurnQueue } from '@lockstep/kernel';
import { markWithheld } from '@lockstep/stomp-server/codec';

import { nodeLimits } from '../limits/node-limits.ts';
import { BacklogService } from './backlog-service.ts';
import { explainHeldLink } from './held-links.ts';
import { connectLink, dialLink } from './link-connector.ts';
import type { LinkConnectorPorts } from './link-connector.ts';
import { LinkListener } from './link-listener.ts';
import type { LinkedNode } from './link-listener.ts';
import { LinkService } from './link-service.ts';
import type { LinkSettings } from './link-settings.ts';
import { demandStepsPerTurn } from './link-transport.ts';
import { NodeLinks } from './node-links.ts';
import { RenewalPacer } from './renewal-pacer.ts';

/** A node's part in the network of brokers. */
export interface NodeLinking {
  /** Runs the links while this node is the master. */
  readonly nodeLinks: NodeLinks;
  /** Accepts the links that other brokers open. */
  readonly linkListener: LinkListener;
  /** Operators' commands for links, and for the messages that wait for other brokers. */
  readonly links: LinkService;
  readonly backlogs: BacklogService;
}

/**
 * Creates the parts, and connects them to the node. `MasterLinks` decides what the links send, `NodeLinks` has their
 * connections, and `connectLink` opens the outgoing ones. The callbacks read the broker in two ways:
 *
 * - `broker.replica` is the state that the log has committed, which every node has.
 * - `broker.master.links` is the links' access to the master. It is null unless this node is a master whose links can
 *   begin, so each callback has an answer for that case.
 */
export function createNodeLinking(node: LinkedNode): NodeLinking {
  const { options, broker, runner } = node;
  const { clock, random, log: logger, checksInvariants = false } = options;
  // The most memory that the *demand* of other brokers, the destinations that they want, may take.
  const { demandBytesMax } = nodeLimits(options.limits);
  // Spreads large announcements and lost connections of all links over turns of the event loop.
  const demandTurns = new TurnQueue(clock, demandStepsPerTurn);
  const dial = createDial(node);
  const now = (): number => broker.master?.links?.now() ?? clock.wallMs();
  const keeper = createKeeper(node, dial);
  const bridges = new Bridges({
    broker: options.broker,
    clock,
    // A bridge puts random text into the ids of its subscriptions, to find the start of each frame from an ActiveMQ.
    random: options.random.fork('link marks'),
    keeper,
    storeOf: (link, localHost = defaultHost) => localStore(broker, link, localHost),
    now,
    checksInvariants,
  });
  // Limits how often other brokers can make all links restart by claiming that this broker has lost data. It is created
  // here, so that its waits outlast those restarts.
  const renewals = new RenewalPacer(clock);
  const links: NodeLinks = new NodeLinks(options.links?.settings ?? [], {
    broker: options.broker,
    clock,
    demandTurns,
    demandBytesMax,
    logger,
    now,
    open: (networkOptions, connections) => {
      const local = broker.master?.links ?? null;
      return (
        local &&
        // `markWithheld` adds a header line that keeps a message from a queue's subscribers. It is passed in because
        // `core` knows no wire format.
        MasterLinks.open(
          local,
          { ...networkOptions, broker: options.broker, random, demandBytesMax, renewals, markWithheld },
          connections,
        )
      );
    },
    // The links that the log knows, for the time before they open.
    absentLinks: () => {
      const { master } = broker;
      const isAdded = (): boolean => false;
      return master?.links ? absentLinks(master.links, isAdded, master.timekeeping.beganMs) : [];
    },
    isMaster: () => broker.isMaster,
    hasLinked: () => broker.replica.hasLinked,
    pausedLinks: () => broker.replica.state.links.paused,
    // A link's *series* numbers its *bound* messages, which wait for the other broker's answer.
    hasSeries: (link) => broker.replica.state.links.bound.has(link),
    hostOfBound: (link) => {
      // The first bound message gives the virtual host. An empty destination marks a placeholder, which a repair of the
      // log has left for a lost message.
      for (const { destination } of broker.master?.links?.state.seriesOf(link)?.items() ?? [])
        if (destination !== '') return hostOf(destination);
      return null;
    },
    dial: (link) => connectLink(link, { clock, demandTurns, demandBytesMax, dial, bridges }),
    bridges,
    keeper,
    // An *advisory* is a message that tells clients of an event, here that a link has started or stopped.
    advise: (advisoryEvent) => runner.publishAdvisory(advisoryEvent),
    // The id that this broker has given to the message with that number in another broker's series.
    idOfTransfer: (series, number) => broker.replica.idOfTransfer(series, number),
    // Requests a `flush` of the links at the end of the turn.
    wake: () => runner.wakeFor(links),
    announcedRoutesMax: options.links?.announcedRoutesMax,
    checksInvariants,
  });
  runner.setLinks(links);
  return {
    nodeLinks: links,
    linkListener: new LinkListener(node, links),
    links: new LinkService(node, links, bridges, keeper),
    backlogs: new BacklogService(node, links),
  };
}

function createDial({ options, appliedSettings }: LinkedNode): LinkConnectorPorts['dial'] {
  return (link, address, clientId) => {
    const held = explainHeldLink(link.name, appliedSettings.current);
    return held === null ? dialLink(link, options, address, clientId) : Promise.reject(new Error(held));
  };
}

function createKeeper(
  { options, broker, work }: LinkedNode,
  dial: LinkConnectorPorts['dial'],
): SubscriptionKeeper<LinkSettings> {
  const { clock } = options;
  return new SubscriptionKeeper(options.links?.settings ?? [], {
    broker: options.broker,
    clock,
    random: options.random.fork('kept subscriptions'),
    logger: options.log,
    records: () => broker.replica.state.links.keptSubscriptions,
    // A number means that the entry is applied.
    record: async (one) => typeof (await work.proposeAndWait((admin) => admin.keepSubscription(one))) === 'number',
    delete: (link, subscription, goneAt) => deleteSubscription(link, subscription, goneAt, { dial, clock }),
  });
}

/**
 * Returns the access that the bridge to another product has to this broker. The bridge's names lack the virtual host.
 *
 * - `countDropped` counts a message that was never stored, and that the bridge does not send.
 * - `bound` returns the link's messages that wait for an answer.
 * - `countFree` says how many more messages a queue admits.
 * - `refusalOf` says why a message of some size does not fit; null: it fits.
 */
function localStore(broker: Broker, link: string, host: string): LocalStore {
  // `master.links` is a getter that opens a new object if the last one has closed. A bridge counts its dropped messages
  // just after that closing, so `countDropped` must use the object from the time of the bridge's creation.
  const local = broker.master?.links;
  return {
    // The timestamp serves only to tell a Lockstep broker which messages it has missed, so any value will do here.
    countDropped: ({ destination, to }, cause) =>
      local?.unstored.countDropped({ destination: inHost(host, destination), timestampMs: 0, to }, cause),
    bound: () => broker.master?.links?.state.seriesOf(link) ?? null,
    countFree: (queue) => {
      const capacity = broker.master?.links?.capacity.capacityFor(inHost(host, queue));
      // `arriving` counts messages from links that are proposed to the log and not applied yet. They will need room
      // too.
      return capacity === undefined ? 0 : capacity.queueRoom - capacity.arriving;
    },
    refusalOf: (destination, size) =>
      broker.master?.links?.admission.findLimit({ destination: inHost(host, destination), size }) ?? null,
  };
}
