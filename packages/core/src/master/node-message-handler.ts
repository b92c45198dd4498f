import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeOpenStream } from '../model/commands/stream-encoder.ts';
import { isClientDestination } from '../model/destinations/client-id.ts';
import { isTopic } from '../model/destinations/topic-route.ts';
import type { ConsumerKey, NodeMessage } from '../stream/messages.ts';
import type { Advisories } from './advisories.ts';
import type { AttachedNode } from './attached-node.ts';
import type { Attachments } from './attachments.ts';
import type { ClientIds } from './client-ids.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { LeaseExpiry } from './lease-expiry.ts';
import type { Timekeeping } from './timekeeping.ts';
import type { SendLimits } from './send-limits.ts';
import type { ProposalAcceptance, StreamProposals } from './stream-proposals.ts';
import type { TopicBacklogs } from './topic-backlogs.ts';
import type { TopicDispatcher } from './topic-dispatcher.ts';
import type { TopicDistribution } from './topic-distribution.ts';
import type { MasterContext } from './master-context.ts';

/** The parts of the mastership to which messages go. */
export interface NodeMessageHandlerParts extends Pick<MasterContext, 'state' | 'proposer' | 'dispatcher' | 'now'> {
  readonly attachments: Attachments;
  readonly proposals: StreamProposals;
  readonly topicBacklogs: TopicBacklogs;
  readonly topicDispatcher: TopicDispatcher;
  readonly distribution: TopicDistribution;
  readonly advisories: Advisories;
  readonly clientIds: ClientIds;
  readonly leaseExpiry: LeaseExpiry;
  readonly sendLimits: SendLimits;
  readonly timekeeping: Timekeeping;
}

/** Handles the messages that nodes send to the master: one at a time, in each node's order. */
export class NodeMessageHandler {
  readonly #parts: NodeMessageHandlerParts;

  constructor(parts: NodeMessageHandlerParts) {
    this.#parts = parts;
  }

  /** `later`: the message must wait until the log accepts more proposals or has applied more. */
  handle(connection: EdgeConnection, message: NodeMessage): ProposalAcceptance {
    if (message.type === 'open') return this.#openStream(connection.node, message.run);
    if (message.type === 'attach') return this.#attach(connection, message);
    const attachedNode = connection.attachedNode;
    // The node was told that its stream is void, or it is about to attach.
    if (attachedNode === null) return 'accepted';
    switch (message.type) {
      case 'propose':
        return this.#parts.proposals.propose(attachedNode, message);
      case 'settle':
        return this.#parts.proposals.settle(attachedNode, message);
      case 'commit':
        return this.#commit(attachedNode, message);
      case 'subscribe':
        if (!this.#parts.topicBacklogs.consumers.mustHandle(message))
          return this.#subscribe(connection, attachedNode, message);
        this.#parts.topicBacklogs.consumers.subscribe(connection, attachedNode, message);
        return 'accepted';
      case 'unbind':
        this.#parts.topicBacklogs.consumers.unbind(connection, message);
        return 'accepted';
      case 'unsubscribe':
        return this.#unsubscribe(connection, attachedNode, message.consumer);
      case 'ownerConnected': {
        const owner = attachedNode.consumers.get(message.consumer);
        if (owner !== undefined) this.#parts.clientIds.confirmOwner(owner);
        return 'accepted';
      }
      case 'release':
        this.#parts.attachments.release(attachedNode, message.consumer, message.positions);
        return 'accepted';
      case 'undeliverable':
        this.#parts.attachments.handleUndeliverable(attachedNode, message.consumer, message.position);
        return 'accepted';
      case 'interest':
        if (isTopic(message.topic)) this.#parts.advisories.updateInterest(connection, message);
        else this.#parts.topicDispatcher.updateInterest(connection, message);
        connection.send({ type: 'interested', topic: message.topic });
        return 'accepted';
      case 'publish':
        return this.#parts.topicBacklogs.receiver.receive(attachedNode, message);
      case 'confirmed':
        connection.confirmed = Math.max(connection.confirmed, message.number);
        return 'accepted';
      case 'refusalsConfirmed':
        attachedNode.publisher.forgetRefusals(message.number);
        return 'accepted';
      case 'hurry':
        this.#parts.topicBacklogs.receiver.hurry(attachedNode);
        return 'accepted';
      case 'askAccepted':
        if (attachedNode.refused.size > 0) return 'accepted';
        this.#parts.proposer.answeredThrough = this.#parts.proposer.position;
        attachedNode.fastProducer.recordReceipt(this.#parts.proposer.position);
        connection.send({ type: 'accepted', number: attachedNode.number });
        return 'accepted';
      case 'sync': {
        const applied = Math.max(this.#parts.state.applied, this.#parts.proposer.answeredThrough);
        connection.send({ type: 'synced', number: message.number, applied });
        return 'accepted';
      }
      case 'skip':
        this.#parts.topicBacklogs.receiver.skip(attachedNode, message.number);
        return 'accepted';
      case 'settleInMemory':
        // The messages are gone with the master of an earlier version that delivered them.
        return 'accepted';
      case 'advisoryEvent':
        this.#parts.advisories.handleNodeEvent(connection.node, message.event);
        return 'accepted';
    }
  }

  #commit(attachedNode: AttachedNode, message: Extract<NodeMessage, { type: 'commit' }>): ProposalAcceptance {
    const commands = this.#parts.topicBacklogs.router.routeParts(attachedNode.epoch, message);
    if (commands === null) return 'later';
    return this.#parts.proposals.commit(
      attachedNode,
      commands === message.commands ? message : { ...message, commands },
    );
  }

  #subscribe(
    connection: EdgeConnection,
    attachedNode: AttachedNode,
    request: Extract<NodeMessage, { type: 'subscribe' }>,
  ): ProposalAcceptance {
    this.#parts.attachments.subscribe(attachedNode, request);
    const consumer = isClientDestination(request.destination)
      ? attachedNode.consumers.get(request.consumer)
      : undefined;
    if (consumer !== undefined) this.#parts.clientIds.claim(consumer);
    else connection.send({ type: 'subscribed', consumer: request.consumer, refusal: null });
    return 'accepted';
  }

  #unsubscribe(connection: EdgeConnection, attachedNode: AttachedNode, consumer: ConsumerKey): ProposalAcceptance {
    this.#parts.topicBacklogs.consumers.unsubscribe(attachedNode, consumer);
    this.#parts.attachments.unsubscribe(attachedNode, consumer);
    connection.send({ type: 'unsubscribed', consumer });
    return 'accepted';
  }

  #attach(connection: EdgeConnection, message: Extract<NodeMessage, { type: 'attach' }>): ProposalAcceptance {
    const { epoch, topics } = message;
    // The node has applied more than its master, or its lease expiry is in flight, which decides what it holds.
    if (epoch > this.#parts.state.applied || this.#parts.leaseExpiry.isInFlight(epoch)) return 'later';
    // The node learns from the applied log which exclusive queues its clients have lost.
    if (this.#parts.topicBacklogs.declared.isDeletingAt(connection.node)) return 'later';
    this.#parts.topicDispatcher.removeNode(connection);
    this.#parts.topicBacklogs.consumers.dropRequests(connection);
    connection.lastAttachedNode?.detach();
    connection.lastAttachedNode = null;
    const stream = this.#parts.state.openStream(epoch);
    if (stream?.node !== connection.node) {
      connection.send({ type: 'stale' });
      return 'accepted';
    }
    this.#parts.leaseExpiry.cancel(connection.node);
    this.#parts.dispatcher.recordTime(this.#parts.now());
    const attachment = this.#parts.attachments.attach(stream, message, (request) =>
      this.#parts.topicBacklogs.consumers.isReady(request),
    );
    if (attachment === null) return 'later';
    const { attachedNode, leaseExpired } = attachment;
    connection.lastAttachedNode = attachedNode;
    const { applied } = this.#parts.state;
    const { windowBytes } = this.#parts.sendLimits;
    const timeMs = this.#parts.timekeeping.addNode(connection);
    connection.send({ type: 'attached', applied, number: stream.number, windowBytes, leaseExpired, timeMs });
    this.#parts.sendLimits.sendTo(connection);
    for (const interest of topics) this.#parts.topicDispatcher.updateInterest(connection, interest);
    this.#parts.topicDispatcher.handleAttached(connection);
    this.#parts.distribution.handleAttached(connection);
    this.#parts.advisories.handleAttached(connection);
    this.#parts.topicBacklogs.consumers.resume(connection, attachedNode, message.consumers);
    this.#parts.clientIds.resume(attachedNode, message.consumers);
    return 'accepted';
  }

  #openStream(node: string, run: string): ProposalAcceptance {
    if (this.#parts.state.streams.get(node)?.run === run) return 'accepted';
    const out = new ByteWriter(0);
    writeOpenStream(out, node, run);
    return this.#parts.proposer.propose([out.view(0, out.length)]) === null ? 'later' : 'accepted';
  }
}
