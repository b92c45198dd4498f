import type { ForwardedMessage } from '@lockstep/core';
import { isTemporary, isTopic, unqualifiedQueueOf } from '@lockstep/kernel';

import { canReroute } from './backlogs.ts';
import type { BrokerLink, ConnectionPort } from './broker-links.ts';
import { fitsDemand } from './demand/demand-memory.ts';
import { isTopicDemand } from './demand/demand-route.ts';
import type { LinkContext } from './link-context.ts';
import { peerStore } from './peer-store.ts';
import { LinkOutbox } from './protocol/link-outbox.ts';
import type { LinkInput, LinkStore } from './protocol/link-types.ts';
import { Link } from './protocol/link.ts';
import type { LinkAction } from './protocol/messages.ts';
import type { GapReporter } from './topics/gap-reporter.ts';
import type { SourceOutages } from './topics/source-outages.ts';
import type { UnstoredRouter } from './topics/unstored-router.ts';

/**
 * Runs the links. A `Link` is a state machine without side effects: it takes an input, reads its `LinkStore`, and
 * returns actions. This class provides the store, and performs the actions on the connection, the outbox and the log.
 *
 * For example, a message arrives from Lyon. `step` gives it to the link, which returns the action `propose`, and the
 * entry that stores the message goes to the log. At the first `tick` after the commit, the link returns the action
 * `send` with its confirmation. That waits in the link's outbox until `sendPending` writes it to the connection.
 *
 * Invariant: the proposals of all links reach the log in the order of their actions (`WaitingProposals`), and an outbox
 * holds only what is meant for the present connection.
 */
export class LinkRunner {
  /**
   * A link has made the broker propose a new *incarnation*, the number that tells its present data from lost data. All
   * links must then start again.
   */
  hasRenewedIncarnation = false;
  readonly #context: LinkContext;
  readonly #connections: ConnectionPort;
  /** Delivers and passes on the messages that do not go through the log. */
  readonly #unstored: UnstoredRouter;
  /** Notes since when each broker is unreachable. */
  readonly #outages: SourceOutages;
  /** Tells brokers of the topic messages that they may have missed. */
  readonly #gaps: GapReporter;

  constructor(
    context: LinkContext,
    connections: ConnectionPort,
    unstored: UnstoredRouter,
    outages: SourceOutages,
    gaps: GapReporter,
  ) {
    this.#context = context;
    this.#connections = connections;
    this.#unstored = unstored;
    this.#outages = outages;
    this.#gaps = gaps;
  }

  /** No link of that name may exist. */
  add(added: BrokerLink): void {
    const { local, self, options, demand, links, linkOptions, outboxes } = this.#context;
    const { name } = added;
    linkOptions.set(name, added);
    outboxes.set(name, new LinkOutbox(added, local, demand, this.#connections, this.#gaps));
    const store = this.#createStore(name);
    const complete = { ...added, self, checksInvariants: local.checksInvariants };
    links.set(name, new Link(complete, demand, store, options.random, local.now()));
  }

  /** Closes the link's connection with the reason, and forgets the link. */
  remove(name: string, reason: string): void {
    const { links, linkOptions, outboxes, creditWatch } = this.#context;
    this.step(name, { type: 'pause', reason });
    linkOptions.delete(name);
    links.delete(name);
    outboxes.delete(name);
    creditWatch.close(name);
  }

  /** Gives the link one input, and performs the actions that result. */
  step(name: string, input: LinkInput<ForwardedMessage>): void {
    const { local, links, outboxes, creditWatch } = this.#context;
    // What waits in the outbox was meant for the previous connection.
    if (input.type === 'connected' || input.type === 'disconnected') outboxes.get(name)!.clear();
    const link = links.get(name)!;
    const actions: LinkAction<ForwardedMessage>[] = [];
    const wasOpen = link.state === 'open';
    const earlierPeer = link.peer;
    link.step(input, local.now(), actions);
    const isOpen = link.state === 'open';
    // A link knows its peer only while it is open.
    if (wasOpen !== isOpen) this.#outages.update(wasOpen ? earlierPeer : link.peer, link.filter.host);
    if (!isOpen) creditWatch.close(name);
    for (const action of actions) this.#perform(name, action);
    // This follows the actions, because a link that closes still sends its pending messages, which may then be lost.
    if (wasOpen && link.state !== 'open') this.#gaps.handleDisconnect(name);
  }

  /** Writes what is ready in the link's outbox to its connection. */
  sendPending(name: string): void {
    const outbox = this.#context.outboxes.get(name)!;
    const unreadable = outbox.pump();
    if (unreadable === null) return;
    // The link's messages have consecutive numbers, its *series*. The receiver accepts no gap, so the connection can't
    // go on without this message.
    const reason = `message ${unreadable} of the series can't be read from the log`;
    outbox.clear();
    this.#connections.close(name, reason);
    // `refused` makes the link count a failure of that message, as if the receiver had been unable to read it.
    this.step(name, { type: 'disconnected', reason, refused: unreadable });
  }

  #perform(name: string, action: LinkAction<ForwardedMessage>): void {
    const { local, outboxes, proposals } = this.#context;
    switch (action.type) {
      case 'connect':
        this.#connections.connect(name);
        break;
      case 'close':
        // The link sends its pending messages before the connection ends.
        this.sendPending(name);
        outboxes.get(name)!.clear();
        this.#connections.close(name, action.reason);
        break;
      // `send` has a message of the protocol, and `sendBound` the number of a stored message.
      case 'send':
      case 'sendBound':
        outboxes.get(name)!.push(action);
        break;
      case 'propose': {
        const { command } = action;
        // `takeOver` is the entry that stores or refuses a received message.
        if (command.type === 'takeOver') {
          const message = this.#withinFilter(name, command.message);
          const transfer = message === command.message ? command : { ...command, message };
          proposals.add(() => local.writer.receiveMessage(transfer));
        } else {
          proposals.add(() => local.propose(command));
        }
        break;
      }
      case 'renewIncarnation':
        this.#renewIncarnation(name, action.known);
        break;
      // A message that is not stored has arrived.
      case 'passOn': {
        const message = this.#withinFilter(name, action.message);
        this.#gaps.noteCarried(name, message);
        // It waits among the proposals, so that it overtakes no stored message that the log has not accepted yet.
        proposals.add(() => {
          this.#unstored.receive(message);
          return true;
        }, message);
        break;
      }
    }
  }

  /**
   * A queue can have a qualified name `A::Q`, and the subscribers of plain `Q` normally get its messages too. That must
   * not be a way around the link's *filter*, which limits the destinations that may use the link. So if the filter
   * stops `Q`, this returns the message with a mark that withholds it from those subscribers.
   */
  #withinFilter(link: string, message: ForwardedMessage): ForwardedMessage {
    const { linkOptions, options } = this.#context;
    const queue = message.destination.includes('::') ? unqualifiedQueueOf(message.destination) : null;
    if (queue === null || linkOptions.get(link)!.filter.passes(queue)) return message;
    return { ...message, headerBlock: options.markWithheld(message.headerBlock) };
  }

  /**
   * Proposes an incarnation above `known`, which the neighbour has reported for this broker. If `renewals.pace` or the
   * log does not permit that now, the link asks again after its next connection.
   */
  #renewIncarnation(name: string, known: number): void {
    if (this.hasRenewedIncarnation) return;
    const { local, options } = this.#context;
    this.hasRenewedIncarnation = options.renewals.pace(this.#hostOf(name), () => local.renewIncarnation(known));
  }

  /** Returns what the link may read. `LinkStore` describes each member. */
  #createStore(name: string): LinkStore<ForwardedMessage> {
    const { local, options, links, demand, interests, router, creditWatch, releasedSeries } = this.#context;
    return {
      bound: () => {
        const series = local.state.seriesOf(name);
        return series === null || releasedSeries.has(series) ? null : series;
      },
      received: (key) => local.state.received.get(key)?.progress,
      // A message that names its brokers is wanted in any case. Any other needs a consumer behind the link.
      isWanted: ({ destination }) => isAddressed(destination) || router.isWanted(destination, name),
      ...peerStore(local, links, name, (link) => this.#hostOf(link)),
      isOfTopic: ({ destination }) => isTopic(destination),
      refusalFor: (message) => local.admission.refusalOf(message),
      sharedRefusals: (series, refused) =>
        local.admission.sharedRefusals(series, refused).map(({ topics, numbers }) => ({
          // The neighbour does not learn the names of topics that the link's filter keeps local.
          topics: topics.filter((topic) => links.get(name)!.filter.passes(topic)),
          numbers,
        })),
      receiverCapacities: (all) => {
        if (all) creditWatch.open(name, this.#hostOf(name));
        return creditWatch.receiverCapacities(name, links.get(name)!.peer);
      },
      countBinding: () => local.proposer.countBinding(name),
      canReroute: () => canReroute(local, demand, router, name),
      hasMemoryFor: (announcement) => {
        const ofRoutes = demand.measure(name, announcement);
        const ofInterests = interests.measure(name, this.#hostOf(name), announcement);
        return fitsDemand(options.demandBytesMax, ofRoutes, ofInterests);
      },
    };
  }

  #hostOf(link: string): string {
    return this.#context.linkOptions.get(link)!.filter.host;
  }
}

/**
 * Whether each message names the brokers that it is for: those with demand for the topic, or the one where the owner of
 * a temporary destination is connected. A message of an ordinary queue names none, and is for the broker at the other
 * end of the link.
 *
 * `isTopicDemand` holds for a topic or a pattern of topics, and for the one pattern by which a broker asks for the
 * replies to its temporary destinations. `isTemporary` holds for a single temporary queue or topic.
 */
function isAddressed(destination: string): boolean {
  return isTopicDemand(destination) || isTemporary(destination);
}
