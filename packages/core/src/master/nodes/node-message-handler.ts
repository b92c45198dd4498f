import { hostOf, isTopic, memorySteps } from '@lockstep/kernel';
import { writeOpenSequence } from '../../model/commands/sequence-encoder.ts';
import { isAuxiliaryKey } from '../../model/declaration-encoding.ts';
import { shortOfMemory } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import { isClientDestination } from '../../model/destinations/client-id.ts';
import type { ConsumerKey, ConsumerRequest, NodeMessage } from '../../protocol/messages.ts';
import { refusalKeyOf } from '../../protocol/refused-sessions.ts';
import type { Grants } from './grants.ts';
import type { AttachedNode } from './attached-node.ts';
import type { ConsumerRequests } from '../declarations/consumer-requests.ts';
import type { ClientIds } from '../declarations/client-ids.ts';
import type { DeclaredQueues } from '../declarations/declared-queues.ts';
import type { SendLimits } from '../limits/send-limits.ts';
import { SequenceProposals } from './sequence-proposals.ts';
import type { TopicReceiver } from '../topics/topic-receiver.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { Timekeeping } from '../time/timekeeping.ts';
import type { ProposalAcceptance } from './sequence-proposals.ts';
import type { MasterContext } from '../master-context.ts';
import type { BranchSender } from '../branches/branch-sender.ts';

/** A queue with messages gets this many consumers although memory is short. */
const consumersWhenShortMax = 8;

/** The parts, besides those of the context, to which the nodes' messages go. */
export interface NodeMessageParts {
  readonly receiver: TopicReceiver;
  readonly declared: DeclaredQueues;
  readonly requests: ConsumerRequests;
  readonly clientIds: ClientIds;
  readonly grants: Grants;
  readonly branchSender: BranchSender;
  readonly sendLimits: SendLimits;
  readonly timekeeping: Timekeeping;
}

/**
 * Handles one message that a node has sent to the master. Most messages are only passed to the part that they concern
 * (`handle`). This class itself decides three things:
 *
 * - The steps by which a node attaches (`#openSequence`, `#attach`).
 * - Whether the memory allows another consumer (`#refusalForMemory`).
 * - When a node may send RECEIPTs before the commit (`#reportAccepted`).
 *
 * It keeps no state of its own. `NodeInbox` holds a message whose result is `later`, and the node's further messages
 * behind it, and passes it in again. Invariant: whatever runs before a `later` can safely run again.
 *
 * `protocol/messages.ts` describes each type of message. A new type needs a case in `handle`.
 */
export class NodeMessageHandler {
  readonly #context: MasterContext;
  readonly #parts: NodeMessageParts;
  readonly #proposals: SequenceProposals;

  constructor(context: MasterContext, parts: NodeMessageParts) {
    this.#context = context;
    this.#parts = parts;
    this.#proposals = new SequenceProposals(context);
  }

  /** The node's channel is about to be dropped. */
  handleDetached(connection: EdgeConnection): void {
    this.#context.advisories.handleDetached(connection);
    this.#parts.requests.dropRequests(connection);
  }

  /**
   * `later`: the message must be handled again in a later turn, for example when the log accepts more proposals or has
   * applied more. `invalid`: its numbers do not continue the node's proposal sequence.
   */
  handle(connection: EdgeConnection, message: NodeMessage): ProposalAcceptance {
    if (message.type === 'open') return this.#openSequence(connection.node, message.run);
    if (message.type === 'attach') return this.#attach(connection, message);
    const attachedNode = connection.attachedNode;
    // The node is not attached, so its message is ignored. Either the master has answered its `attach` with `stale`, or
    // the node is about to attach.
    if (attachedNode === null) return 'accepted';
    switch (message.type) {
      case 'propose':
        return this.#propose(attachedNode, message);
      case 'settle':
        return this.#proposals.settle(attachedNode, message);
      case 'commit':
        return this.#commit(attachedNode, message);
      case 'subscribe':
        return this.#admitConsumer(connection, attachedNode, message);
      case 'unbind':
      case 'undeclare':
        this.#parts.requests.unbind(connection, message);
        return 'accepted';
      case 'unsubscribe':
        return this.#unsubscribe(connection, attachedNode, message.consumer);
      case 'drain':
      case 'drainWorker':
      case 'drainUnseen':
        this.#context.consumers.drain(attachedNode, message);
        return 'accepted';
      case 'grant':
      case 'endGrant':
      case 'giveBack':
      case 'keep':
        return this.#changeWindow(attachedNode, message);
      case 'ownerConnected':
      case 'settledLate':
        return this.#noteLiveClient(attachedNode, message);
      case 'release':
      case 'withdraw':
        this.#context.consumers.release(attachedNode, message);
        return 'accepted';
      case 'undeliverable':
        this.#context.consumers.handleUndeliverable(attachedNode, message.consumer, message.position);
        return 'accepted';
      case 'interest':
        return this.#updateInterest(connection, message);
      case 'publish':
        return this.#parts.receiver.receive(attachedNode, message);
      case 'confirmed':
        connection.confirmed = Math.max(connection.confirmed, message.number);
        return 'accepted';
      case 'refusalsConfirmed':
      case 'refusedSession':
      case 'receipted':
      case 'pressure':
        return noteReport(attachedNode, message);
      case 'expedite':
        this.#parts.receiver.expedite(attachedNode);
        return 'accepted';
      case 'askAccepted':
        this.#reportAccepted(connection, attachedNode);
        return 'accepted';
      case 'sync':
        return this.#answerSync(connection, message.number);
      case 'advisoryEvent':
        this.#context.advisories.handleNodeEvent(connection.node, message.event);
        return 'accepted';
    }
  }

  /**
   * A node opens and ends the grants of its pulls. It *gives back* a message that it has not passed on to its client. A
   * message that the client *keeps* stays unacknowledged, but no longer takes room in the prefetch window.
   */
  #changeWindow(
    attachedNode: AttachedNode,
    message: Extract<NodeMessage, { type: 'grant' | 'endGrant' | 'giveBack' | 'keep' }>,
  ): ProposalAcceptance {
    if (message.type === 'grant') this.#parts.grants.open(attachedNode, message.pull);
    else if (message.type === 'endGrant') this.#parts.grants.askForAnswer(attachedNode, message.pull);
    else {
      const consumer = attachedNode.consumers.get(message.consumer);
      if (message.type === 'keep') consumer?.dispatch.inFlight.keep(consumer, message.positions);
      else consumer?.dispatch.inFlight.giveBack(consumer, message.position);
    }
    return 'accepted';
  }

  /**
   * Both messages show that a client is alive. `settledLate`: it has settled a delivery that a timeout had already
   * taken back. `ownerConnected`: it still uses its client-id.
   */
  #noteLiveClient(
    attachedNode: AttachedNode,
    message: Extract<NodeMessage, { type: 'ownerConnected' | 'settledLate' }>,
  ): ProposalAcceptance {
    const consumer = attachedNode.consumers.get(message.consumer);
    if (consumer === undefined) return 'accepted';
    if (message.type === 'settledLate') this.#context.dispatcher.noteSettlement(consumer, true);
    else this.#parts.clientIds.confirmOwner(consumer);
    return 'accepted';
  }

  /** Notes how many subscriptions the node has to a topic or pattern. */
  #updateInterest(connection: EdgeConnection, message: Extract<NodeMessage, { type: 'interest' }>): ProposalAcceptance {
    // The other interests are in patterns of queues, which have no advisories. `Advisories` updates the dispatcher too.
    if (isTopic(message.topic)) this.#context.advisories.updateInterest(connection, message);
    else this.#context.topicDispatcher.updateInterest(connection, message);
    connection.send({ type: 'interested', topic: message.topic });
    return 'accepted';
  }

  /** Tells the node how far it must apply the log to see everything that any client has a RECEIPT for. */
  #answerSync(connection: EdgeConnection, number: number): ProposalAcceptance {
    // Non-persistent messages up to `answeredThrough` may have their RECEIPTs although they are not applied yet.
    const applied = Math.max(this.#context.state.applied, this.#context.proposer.answeredThrough);
    connection.send({ type: 'synced', number, applied });
    return 'accepted';
  }

  /**
   * Gives *early receipts*: tells the node the last number of its sequence that is proposed, so that the node can
   * confirm its non-persistent messages up to there before their commit (ADR 0026). While a session of the node is
   * refused, some proposed numbers are refusals, so the node gets no answer and has to wait for the log.
   */
  #reportAccepted(connection: EdgeConnection, attachedNode: AttachedNode): void {
    if (attachedNode.refused.size > 0) return;
    const { proposer } = this.#context;
    // From now on, a read that must agree with all RECEIPTs has to wait for this position (`#answerSync`).
    proposer.answeredThrough = proposer.position;
    // If the producer sends again before this position is committed, its proposals will wait briefly to share commits.
    attachedNode.fastProducer.noteReceipt(proposer.position);
    connection.send({ type: 'accepted', number: attachedNode.number });
  }

  /** A session's SENDs to queues wait for its earlier topic messages, because a refusal of those refuses them too. */
  #propose(attachedNode: AttachedNode, message: Extract<NodeMessage, { type: 'propose' }>): ProposalAcceptance {
    if (this.#parts.receiver.isUndecided(attachedNode, message.sessions)) return 'later';
    return this.#proposals.propose(attachedNode, message);
  }

  /** Like `#propose`. The master first adds to each topic message of the transaction the queues that get it. */
  #commit(attachedNode: AttachedNode, message: Extract<NodeMessage, { type: 'commit' }>): ProposalAcceptance {
    if (this.#parts.receiver.isUndecided(attachedNode, [message.session])) return 'later';
    // The messages of a branch precede the entry that answers its commit, so that they are in their queues by then.
    const commitsBranch = message.branch?.action === 'commit' && message.number === attachedNode.number + 1;
    if (commitsBranch && !this.#parts.branchSender.commit(message.branch)) return 'later';
    const commands = this.#context.router.routeParts(attachedNode.epoch, message);
    if (commands === null) return 'later';
    const routed = commands === message.commands ? message : { ...message, commands };
    const acceptance = this.#proposals.commit(attachedNode, routed);
    // Each SEND of the transaction has a number, and its end has the next one. A refusal is noted under a key that
    // follows from the session and that last number.
    const endNumber = message.number + commands.length;
    const isRefused = attachedNode.refused.has(refusalKeyOf(message.session, endNumber));
    // `routeParts` has left in the router the full queues that do not get the topic messages, so nothing else may be
    // routed before this line. They are reported only if the transaction takes effect, and `accepted` also covers a
    // logged refusal.
    if (acceptance === 'accepted' && !isRefused) this.#context.router.reportMissed();
    return acceptance;
  }

  /**
   * A new consumer is refused for lack of memory, or added at once, or left to `ConsumerRequests`. The last applies if
   * its queue has or needs a declaration, and `ConsumerRequests` then answers the node.
   */
  #admitConsumer(
    connection: EdgeConnection,
    attachedNode: AttachedNode,
    message: Extract<NodeMessage, { type: 'subscribe' }>,
  ): ProposalAcceptance {
    const refusal = this.#refusalForMemory(attachedNode, message);
    if (refusal !== null) connection.send({ type: 'subscribed', consumer: message.consumer, refusal });
    else if (!this.#parts.requests.mustHandle(message)) return this.#subscribe(connection, attachedNode, message);
    else this.#parts.requests.subscribe(connection, attachedNode, message);
    return 'accepted';
  }

  /**
   * Refuses a new consumer if the master or the consumer's node is short of memory. The master decides, because only it
   * sees the consumers of all nodes. A queue with messages still gets a few consumers, so that it can be drained. A
   * subscription to a pattern (`window` is not 0) gets a consumer for each queue that has none yet, because the memory
   * that the limits charge for a queue includes one consumer.
   */
  #refusalForMemory(node: AttachedNode, { destination, window }: ConsumerRequest): Refusal | null {
    const { options, state, dispatcher } = this.#context;
    // The share of the master's memory that is in use. `refusesConsumers` is the node's report about its own memory.
    const share = options.memoryShare();
    if (share < memorySteps.limitingHosts && !node.refusesConsumers) return null;
    // Virtual hosts with a limit are refused at a lower share than the others.
    const isShort = share >= memorySteps.refusing || options.hostBytesMax(hostOf(destination)) !== Infinity;
    if (!isShort && !node.refusesConsumers) return null;
    // These consumers only claim a client-id or store a declaration, and get no messages.
    if (isClientDestination(destination) || isAuxiliaryKey(destination)) return null;
    const { consumers } = dispatcher.countConsumers(destination);
    const hasMessages = (state.queues.get(destination)?.list.length ?? 0) > 0;
    const isOfPattern = window !== 0;
    const isExempt = isOfPattern ? consumers === 0 : hasMessages && consumers < consumersWhenShortMax;
    if (isExempt) return null;
    return shortOfMemory(destination, node.refusesConsumers ? 'this node' : 'the master');
  }

  #subscribe(
    connection: EdgeConnection,
    attachedNode: AttachedNode,
    request: Extract<NodeMessage, { type: 'subscribe' }>,
  ): ProposalAcceptance {
    this.#context.consumers.subscribe(attachedNode, request);
    const consumer = isClientDestination(request.destination)
      ? attachedNode.consumers.get(request.consumer)
      : undefined;
    // The claim of a client-id is answered only when it is granted or refused.
    if (consumer !== undefined) this.#parts.clientIds.claim(consumer, request.login);
    else connection.send({ type: 'subscribed', consumer: request.consumer, refusal: null });
    return 'accepted';
  }

  #unsubscribe(connection: EdgeConnection, attachedNode: AttachedNode, consumer: ConsumerKey): ProposalAcceptance {
    this.#parts.requests.unsubscribe(attachedNode, consumer);
    this.#context.consumers.unsubscribe(attachedNode, consumer);
    connection.send({ type: 'unsubscribed', consumer });
    return 'accepted';
  }

  /**
   * Handles a node that reports its consumers and subscriptions, as it does whenever it has found a master:
   *
   * 1. Wait until the state shows what the node may still hold.
   * 2. End the node's former attachment. Answer `stale` if its proposal sequence is not open any more.
   * 3. Restore its consumers. With many consumers this takes several turns, each of which returns `later`.
   * 4. Answer `attached`, and tell the other parts.
   *
   * Each `later` starts the method again from the top, so steps 1 to 3 must be repeatable. Step 4 runs once. A new part
   * that must know of the attachment belongs there.
   */
  #attach(connection: EdgeConnection, message: Extract<NodeMessage, { type: 'attach' }>): ProposalAcceptance {
    const { epoch, topics } = message;
    // Step 1. The attachment waits in two cases: this master has not yet applied the entry that opened the node's
    // sequence, or the expiry of the node's lease is in flight, and decides which messages the node still holds.
    if (epoch > this.#context.state.applied || this.#context.leaseExpiry.isInFlight(epoch)) return 'later';
    // The attachment also waits while an exclusive queue of one of the node's clients is being deleted, because the
    // node learns only from the applied log which queues its clients have lost.
    if (this.#parts.declared.isDeletingAt(connection.node)) return 'later';
    // Step 2.
    this.#context.topicDispatcher.removeNode(connection);
    this.#parts.requests.dropRequests(connection);
    connection.lastAttachedNode?.detach();
    connection.lastAttachedNode = null;
    const sequence = this.#context.state.openSequence(epoch);
    if (sequence?.node !== connection.node) {
      connection.send({ type: 'stale' });
      return 'accepted';
    }
    // Step 3. A master whose process is new cannot rule out that it runs on an old copy of the data, so it begins a new
    // *history* of stream offsets, and readers with older offsets get a gap. If this node's process has run both before
    // and after that point, the data was not replaced. The master then logs that the two histories are one, before the
    // node's readers resume.
    if (!this.#context.starts.joinHistories(epoch)) return 'later';
    // The node is back, so an expiry of its lease that is requested but not yet proposed is dropped.
    this.#context.leaseExpiry.cancel(connection.node);
    // The messages that the node reports count as delivered now, in what operators see.
    this.#context.dispatcher.noteTime(this.#context.now());
    const attachment = this.#context.attachments.attach(sequence, message, (request) =>
      this.#parts.requests.isReady(request),
    );
    if (attachment === null) return 'later';
    // Step 4.
    const { attachedNode, leaseExpired } = attachment;
    connection.lastAttachedNode = attachedNode;
    // A node that is still short of memory reports that again after each attachment.
    attachedNode.setPressure({ freezesWindows: false, refusesConsumers: false });
    const { applied } = this.#context.state;
    const { windowBytes } = this.#parts.sendLimits;
    const timeMs = this.#parts.timekeeping.addNode(connection);
    // This answer comes first, because the node ignores the master's other messages until it is attached.
    connection.send({ type: 'attached', applied, number: sequence.number, windowBytes, leaseExpired, timeMs });
    this.#parts.sendLimits.sendTo(connection);
    // The node's subscriptions to topics come next, because the following calls depend on them. These send the node the
    // topic messages that were kept for it, have the incomplete ones logged, and send it advisories.
    for (const interest of topics) this.#context.topicDispatcher.updateInterest(connection, interest);
    this.#context.topicDispatcher.forgetFormerTopics(connection);
    this.#context.distribution.handleAttached(connection);
    this.#context.advisories.handleAttached(connection);
    // These two look at the restored consumers. A consumer that step 3 has left out, because the log lacks its
    // declaration, becomes a pending request. A client whose client-id another one has taken meanwhile is refused.
    this.#parts.requests.resume(connection, attachedNode, message.consumers);
    this.#parts.clientIds.resume(attachedNode, message.consumers);
    return 'accepted';
  }

  /** Opens the proposal sequence of a node's new process, unless it is open. `run`: the random id of that process. */
  #openSequence(node: string, run: string): ProposalAcceptance {
    if (this.#context.state.sequences.get(node)?.run === run) return 'accepted';
    return this.#context.proposer.proposeOne((out) => writeOpenSequence(out, node, run)) === null
      ? 'later'
      : 'accepted';
  }
}

/** Handles a message that changes only what the master knows about its node. */
function noteReport(
  node: AttachedNode,
  message: Extract<NodeMessage, { type: 'refusalsConfirmed' | 'refusedSession' | 'receipted' | 'pressure' }>,
): ProposalAcceptance {
  if (message.type === 'refusalsConfirmed') node.publisher.forgetRefusals(message.number);
  else if (message.type === 'refusedSession') node.publisher.refuseSession(message.session);
  else if (message.type === 'receipted') node.receipted.set(message.session, message.number);
  else node.setPressure(message);
  return 'accepted';
}
