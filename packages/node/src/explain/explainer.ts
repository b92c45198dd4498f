import type { MasterWait, TopicDropView } from '@lockstep/api';
import { DestinationPattern, hasWildcard, policyDestinationOf, retainsMessages, splitComposite } from '@lockstep/core';
import type {
  DestinationPolicy,
  Edge,
  MessageDetails,
  Replica,
  StatusReader,
  SubscriptionDetails,
} from '@lockstep/core';
import { isScheduleQueue, isNamedTopic, retainedQueueName } from '@lockstep/kernel';
import type { Clock, NodeId, SessionId } from '@lockstep/kernel';

import type { ClientFacts } from '../clients/client-sessions.ts';
import { holdsUpTopic } from '../links/link-views.ts';
import { countBacklog } from '../history/backlog-growth.ts';
import type { BrokerHistory } from '../history/broker-history.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import { declined } from '../requests/request-router.ts';
import { destroyedReasons } from './account-reasons.ts';
import {
  deadLetterReasons,
  diedReasons,
  findSimilarName,
  pausedReason,
  queueReasons,
  summarizeQueue,
  unknownDestinationReason,
} from './queue-reasons.ts';
import { findDeparture, notLeft, findLocalDeparture, refusalReasons } from './link-reasons.ts';
import {
  readMessageTrace,
  departureReasons,
  messageReasons,
  summarizeMessage,
  notInQueueReason,
  notStoredReason,
  unknownMessageReason,
} from './message-reasons.ts';
import { findSubscription } from './explain-input.ts';
import { failingReason } from './failure-reasons.ts';
import type { AskableLinks, ExplainInput, IntakeUsage, QueueWithTrend } from './explain-input.ts';
import { queueLimitReasons, intakeReasons, refusingQueueReasons } from './intake-reasons.ts';
import { withOutputReasons } from './output-reasons.ts';
import { scheduledReason } from './delay-reasons.ts';
import type { SchedulePorts } from './delay-reasons.ts';
import { readerReasons, streamReasons, summarizeStream } from './stream-reasons.ts';
import { parseSubject } from './subject.ts';
import type { Subject } from './subject.ts';
import {
  collectorReasons,
  nodeReasons,
  storedReasons,
  subscriberReasons,
  topicReasons,
  summarizeTopic,
} from './topic-reasons.ts';
import type { WhenSlow } from './topic-reasons.ts';
import type { Explanation, NodeSubscription, NodeClientsView, Reason, SubscriptionsInput } from './types.ts';
import { formatCommand } from './wording.ts';

export interface ExplainerPorts {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly broker: {
    readonly replica: Pick<
      Replica,
      'applied' | 'collectorsOf' | 'hasRemoteDemand' | 'queuesOf' | 'listSchedules' | 'transfersOf'
    >;
    readonly edge: Pick<Edge, 'subscriptions' | 'waitsForApply' | 'isAccepting' | 'blockedReason'>;
    readonly status: Pick<
      StatusReader,
      'describeQueue' | 'describeMessage' | 'deadLetters' | 'queueNames' | 'queueStatuses'
    >;
  };
  readonly readRecords: SchedulePorts['readRecords'];
  readonly requests: NodeRequests;
  /** The node that this node considers to be the master; null if there is none. */
  readonly master: () => NodeId | null;
  /** Why this node has no master, as text and as data. */
  readonly whyNoMaster: () => { readonly text: string; readonly details: Readonly<Record<string, unknown>> };
  readonly clients: () => number;
  readonly waiting: () => MasterWait | null;
  readonly isStalled: () => boolean;
  /** See `MemoryPressure.waitReason`. */
  readonly memoryWait: () => string | null;
  readonly client: (session: SessionId) => ClientFacts | null;
  /** See `ClientSessions.waitingFor`. Absent: no producer waits. */
  readonly waitingFor?: (destination: string) => readonly SessionId[];
  /** See `ClientSessions.largestSenders`. Absent: there are none. */
  readonly largestSenders?: (destination: string) => NonNullable<NodeClientsView['senders']>;
  readonly leaseLeftMs: (node: string) => number | null;
  readonly intake: () => IntakeUsage;
  readonly links: AskableLinks;
  readonly trendOf: BrokerHistory['trendOf'];
  /** Bytes of messages that may wait for one topic subscriber. */
  readonly topicBacklogBytes: number;
  /** Whether the topic's messages beyond `topicBacklogBytes` wait on the disk. Absent: they do not. */
  readonly isSpooled?: (topic: string) => boolean;
  readonly topicDrops: () => readonly TopicDropView[];
  readonly policyOf: (destination: string) => DestinationPolicy;
}

interface ExaminedQueue {
  readonly queue: QueueWithTrend;
  readonly summary: string;
  readonly reasons: readonly Reason[];
}

/** Maximum number of subscriptions in a node's view. Those with the largest backlog come first. */
const subscriptionsMax = 1000;
/** Expected size of a message if the queue has none from which to estimate it. */
const expectedMessageBytes = 1024;
/** Number of a topic's queues that are examined. */
const boundQueuesMax = 1000;
/** Reasons that name another destination than the subject, in `queue`. */
const namingCodes: ReadonlySet<string> = new Set(['collects', 'stored']);
const noDeadLetters = { looked: { messages: 0, isAll: true }, counts: [] };
const anyQueue = (_name: string): boolean => true;

/**
 * Explains why messages move or do not. Any node can be asked: it forwards the question to the master, which asks the
 * other nodes about their clients. If no master answers, the node says so and reports what it knows itself.
 */
export class Explainer {
  readonly #ports: ExplainerPorts;

  constructor(ports: ExplainerPorts) {
    this.#ports = ports;
    ports.requests.explain.serve((text) => {
      const subject = parseSubject(text);
      return subject === null ? declined : this.#explainAsMaster(subject);
    });
    ports.requests.explainCopy.serve(({ position, queue }) =>
      this.#explainAsMaster({ kind: 'message', name: String(position), position, queue }),
    );
    ports.requests.clientsView.serve((destination) => this.#localView(destination));
    ports.requests.departures.serve((position) => ports.broker.replica.transfersOf(position));
  }

  /**
   * Returns null if the subject is invalid. `isVisible` tells which other queues the answer may suggest. `inQueue`
   * chooses among the copies of a message.
   */
  async explain(
    text: string,
    isVisible: (queue: string) => boolean = anyQueue,
    inQueue?: string,
  ): Promise<Explanation | null> {
    const parsed = parseSubject(text);
    if (parsed === null) return null;
    const subject = parsed.kind === 'message' && inQueue !== undefined ? { ...parsed, queue: inQueue } : parsed;
    const explanation = (await this.#askMaster(subject)) ?? (await this.#explainWithoutMaster(subject));
    const visible = explanation.reasons.filter(({ code, queue }) => !namingCodes.has(code) || isVisible(String(queue)));
    const reasons = visible.map((reason) => {
      const { code, nearest } = reason;
      // The master has searched all queues for a similar name, including those that the user may not see.
      if (code !== 'unknown-destination' || typeof nearest !== 'string' || isVisible(nearest)) return reason;
      return unknownDestinationReason(subject.name, this.#findSimilarName(subject.name, isVisible));
    });
    return { ...explanation, reasons };
  }

  /**
   * For alarms, on the master: the reasons of a queue, without the reasons about dead letters, which take long to count. It asks
   * no node: `nodes` are earlier results of `viewClients`, or none.
   */
  examineQueue(name: string, nodes: readonly NodeClientsView[]): ExaminedQueue & { readonly nowMs: number } {
    const input = this.#inputWith(nodes, this.#ports.broker.replica.applied);
    return { ...this.#describeQueue(name, input, false), nowMs: input.nowMs };
  }

  /** For alarms: why one of this node's subscribers of topics, or readers of streams, is behind. */
  examineSubscriber(subscriber: SubscriptionDetails): readonly Reason[] {
    const { node, topicBacklogBytes } = this.#ports;
    const input = { nodes: [{ node, subscriptions: [this.#withClient(subscriber)] }] };
    const whenSlow = this.#whenSlow(splitComposite(subscriber.destination)[0]!);
    return [...subscriberReasons(input, topicBacklogBytes, whenSlow), ...readerReasons(input)];
  }

  #whenSlow(topic: string): WhenSlow {
    return this.#ports.isSpooled?.(topic) === true ? 'spool' : this.#ports.policyOf(topic).slowSubscriber;
  }

  /** For alarms: why this node's clients wait. `committed`: the position up to which it should have applied the log. */
  examineNode(committed: number): readonly Reason[] {
    return nodeReasons({ nodes: [this.#nodeView()], applied: committed });
  }

  /** Asks all nodes about their clients of the destination. */
  async viewClients(destination: string): Promise<readonly NodeClientsView[]> {
    const { items: views } = await this.#ports.requests.clientsView.askOthers(destination);
    return [this.#localView(destination), ...views];
  }

  async #askMaster(subject: Subject): Promise<Explanation | undefined> {
    const { explain, explainCopy } = this.#ports.requests;
    if (subject.kind === 'message' && subject.position !== null && subject.queue !== undefined)
      return (await explainCopy.ask({ position: subject.position, queue: subject.queue })).reply;
    return (await explain.ask(subject.name)).reply;
  }

  async #explainAsMaster(subject: Subject): Promise<Explanation> {
    const { broker, links, requests } = this.#ports;
    const position = subject.kind === 'message' ? subject.position : null;
    const inQueue = subject.kind === 'message' ? subject.queue : undefined;
    const message = position === null ? null : broker.status.describeMessage(position, inQueue);
    const at = message?.destination ?? null;
    const input = await this.#gatherInput(subject.kind === 'message' ? at : subject.name);
    const scheduled = subject.kind === 'message' ? [] : await scheduledReason(subject.name, this.#ports, input.nowMs);
    const left = position === null ? notLeft : await findDeparture(position, broker.replica, links, requests);
    const { reasons, ...rest } = this.#describeSubject(subject, { ...input, left }, '');
    // If messages are scheduled for the destination, its name is not misspelt.
    const others = scheduled.length === 0 ? reasons : reasons.filter(({ code }) => code !== 'unknown-destination');
    const trace = message === null ? null : await readMessageTrace(message, this.#ports.readRecords);
    const explanation = { ...rest, reasons: [...others, ...scheduled], by: this.#ports.node, confirmed: true };
    return trace === null ? explanation : { ...explanation, trace };
  }

  async #explainWithoutMaster(subject: Subject): Promise<Explanation> {
    const { node, master, whyNoMaster, intake, leaseLeftMs, clock } = this.#ports;
    const position = subject.kind === 'message' ? subject.position : null;
    const input: ExplainInput = {
      nowMs: clock.wallMs(),
      applied: this.#ports.broker.replica.applied,
      nodes: [this.#localView(subject.name)],
      leaseLeftMs,
      intake: intake(),
      links: this.#ports.links,
      left: position === null ? notLeft : findLocalDeparture(position, this.#ports.broker.replica),
    };
    const { summary, reasons, ...rest } = this.#describeSubject(subject, input, ' on this node');
    const silentMaster = master();
    const why = whyNoMaster();
    const first: Reason =
      silentMaster === null || silentMaster === node
        ? { code: 'no-master', text: why.text, ...why.details }
        : {
            code: 'master-silent',
            text: `node ${silentMaster} should be the master but does not answer: try again in a moment; if that does not help, check node ${silentMaster} and the network to it`,
            master: silentMaster,
          };
    // Only these reasons are reliable here: other knowledge of this node may be outdated.
    const known = reasons.filter(({ code }) => code === 'dead-letter' || code === 'not-stored' || code === 'left');
    return { ...rest, by: node, confirmed: false, summary, reasons: [first, ...known] };
  }

  /** `where` names the scope of `input`, for example ` on this node`. */
  #describeSubject(subject: Subject, input: ExplainInput, where: string): Omit<Explanation, 'by' | 'confirmed'> {
    const { broker, topicBacklogBytes, policyOf } = this.#ports;
    const { name } = subject;
    const nodeProblems = nodeReasons(input);
    const collected = collectorReasons(broker.replica.collectorsOf(name));
    if (subject.kind === 'queue') {
      const { queue, summary, reasons } = this.#describeQueue(name, input);
      const all = [...nodeProblems, ...withOutputReasons(reasons, input), ...collected, ...destroyedReasons(queue)];
      const counts = queue.known && queue.account ? { account: queue.account } : {};
      return { subject: name, kind: 'queue', summary, ...counts, reasons: all };
    }
    if (subject.kind === 'topic') {
      const queues = broker.status.queueStatuses(broker.replica.queuesOf(name, boundQueuesMax));
      const isRetained = retainsMessages(policyOf(name)) && !hasWildcard(name);
      const hasReceivers = queues.length > 0 || broker.replica.hasRemoteDemand(name);
      const isStored = isRetained || (hasReceivers && !hasWildcard(name));
      const retained = isRetained ? broker.status.describeQueue(retainedQueueName(name)) : null;
      const ofLinks = refusalReasons(input, (refusal) => holdsUpTopic(refusal, name));
      const refusals = refusingQueueReasons(queues, broker.status, policyOf);
      const isRefused = refusals.length > 0;
      const ofSubscribers = topicReasons(name, input, topicBacklogBytes, this.#whenSlow(name), {
        isRetained,
        queues,
        isRefused,
      });
      const reasons = [
        ...nodeProblems,
        ...ofLinks,
        ...(isStored ? intakeReasons(input.intake, name, expectedMessageBytes) : []),
        ...withOutputReasons(ofSubscribers, input).filter(({ code }) => code !== 'moving' || ofLinks.length === 0),
        ...(retained === null ? [] : streamReasons(name, retained, input)),
        ...readerReasons(input, retained?.inPerSecond),
        ...refusals,
        ...storedReasons(queues),
        ...collected,
      ];
      return { subject: name, kind: 'topic', summary: summarizeTopic(input, where), reasons };
    }
    const { kind, position } = subject;
    if (position === null) return { subject: name, kind, summary: 'not stored', reasons: [notStoredReason(name)] };
    const message = broker.status.describeMessage(position, subject.queue);
    const left = departureReasons(input.left);
    if (message === null) {
      const unknown =
        subject.queue === undefined
          ? unknownMessageReason(position, broker.replica.applied, input.left.mayHaveForgotten)
          : notInQueueReason(position, subject.queue, broker.replica.applied);
      if (left.length === 0) return { subject: name, kind, summary: 'not there', reasons: [unknown] };
      return { subject: name, kind, summary: 'gone to another broker', reasons: left };
    }
    if (isScheduleQueue(message.destination)) {
      const summary = `a schedule: ${formatCommand('jobs', message.destination, '')} shows its destination`;
      return { subject: name, kind, summary, reasons: [...messageReasons(message, null, input), ...nodeProblems] };
    }
    const dispatch = broker.status.describeQueue(message.destination).dispatch;
    const ofMessage = messageReasons(message, dispatch, input);
    const queueAndNodeReasons = [...nodeProblems, ...this.#describeQueue(message.destination, input).reasons];
    const reasons = [
      ...ofMessage,
      ...left,
      ...queueAndNodeReasons.filter((reason) => appliesToMessage(reason, message, input)),
    ];
    const all = withOutputReasons(reasons, viewOfReceivers(message, input));
    return { subject: name, kind, summary: summarizeMessage(message), reasons: all };
  }

  #describeQueue(name: string, input: ExplainInput, countsDeadLetters = true): ExaminedQueue {
    const queue = this.#readQueue(name);
    if (queue.stream !== undefined) {
      const reasons = [
        ...intakeReasons(input.intake, name, expectedMessageBytes),
        ...pausedReason(queue),
        ...streamReasons(name, queue, input),
        ...readerReasons(input, queue.inPerSecond),
      ];
      return { queue, summary: summarizeStream(queue, input), reasons };
    }
    const similarName = queue.known ? null : this.#findSimilarName(name);
    const bytes = queue.depth === 0 ? expectedMessageBytes : Math.ceil(queue.bytes / queue.depth);
    const policy = this.#ports.policyOf(policyDestinationOf(name, queue.topic));
    const limitReasons = queueLimitReasons(queue, policy, input.nodes);
    const deadLetters = countsDeadLetters ? this.#ports.broker.status.deadLetters(name) : noDeadLetters;
    const deadLetterProblems = deadLetterReasons(queue, deadLetters);
    const { deadLetterQueue } = policy;
    const diedProblems =
      !countsDeadLetters || deadLetterQueue === null || deadLetterQueue === name
        ? []
        : diedReasons(name, deadLetterQueue, this.#ports.broker.status.deadLetters(deadLetterQueue));
    const movementReasons = queueReasons(queue, input, similarName);
    // Dead letters wait until somebody fixes their cause, not for a consumer.
    const hasOnlyDeadLetters = deadLetterProblems[0]?.['messages'] === deadLetters.looked.messages;
    const others = hasOnlyDeadLetters ? movementReasons.filter(({ code }) => code !== 'no-consumer') : movementReasons;
    const reasons = [
      ...intakeReasons(input.intake, name, bytes),
      ...limitReasons,
      ...deadLetterProblems,
      ...diedProblems,
      ...others,
      ...failingReason(queue),
    ];
    return { queue, summary: summarizeQueue(queue), reasons };
  }

  /**
   * Adds the trend from the history if consumers or links take messages from the queue. Such a backlog goes up and down,
   * so its present rates do not show whether it grows.
   */
  #readQueue(name: string): QueueWithTrend {
    const { broker, links, trendOf } = this.#ports;
    const queue = broker.status.describeQueue(name);
    const consumers = queue.dispatch?.consumers.length ?? 0;
    const hasTrend = countBacklog(queue) > consumers && (consumers > 0 || links.remoteDemand(name).length > 0);
    return hasTrend ? { ...queue, ...trendOf(queue) } : queue;
  }

  #findSimilarName(name: string, isVisible = anyQueue): string | null {
    return findSimilarName(name, this.#ports.broker.status.queueNames(), isVisible);
  }

  /**
   * Gathers data from this node and from those that answer, about clients of the destination; null asks about no
   * destination.
   */
  async #gatherInput(destination: string | null): Promise<ExplainInput> {
    // Read before the other nodes are asked, because they continue to apply entries meanwhile.
    const { applied } = this.#ports.broker.replica;
    return this.#inputWith(await this.viewClients(destination ?? ''), applied);
  }

  #inputWith(nodes: readonly NodeClientsView[], applied: number): ExplainInput {
    const { leaseLeftMs, intake, clock, links } = this.#ports;
    return { nowMs: clock.wallMs(), applied, nodes, leaseLeftMs, intake: intake(), links, left: notLeft };
  }

  #localView(destination: string): NodeClientsView {
    const all = this.#ports.broker.edge.subscriptions(destination);
    const subscriptions = all
      .map((one) => this.#withClient(one))
      .toSorted((one, other) => backlogOf(other) - backlogOf(one))
      .slice(0, subscriptionsMax);
    const pattern = isNamedTopic(destination) ? DestinationPattern.parse(destination) : undefined;
    const drops = this.#ports.topicDrops().filter(({ topic }) => topic === destination || pattern?.covers(topic));
    const producers = (this.#ports.waitingFor?.(destination) ?? []).map((session) => {
      const { address = null, ...facts } = this.#ports.client(session) ?? {};
      return { ...facts, session, client: address };
    });
    const senders = this.#ports.largestSenders?.(destination) ?? [];
    const sending = { ...(producers.length > 0 && { producers }), ...(senders.length > 0 && { senders }) };
    return { ...this.#nodeView(), total: all.length, subscriptions, drops, ...sending };
  }

  /** This node's view without subscriptions. */
  #nodeView(): NodeClientsView {
    const { node, broker, waiting, isStalled, clients, memoryWait } = this.#ports;
    const heldUpBy = broker.edge.isAccepting ? memoryWait() : broker.edge.blockedReason;
    const { waitsForApply } = broker.edge;
    const progress = { applied: broker.replica.applied, waitsForApply, standsStill: isStalled() };
    const nothing = { total: 0, subscriptions: [], drops: [] };
    return { node, ...progress, waiting: waiting(), heldUpBy, clients: clients(), ...nothing };
  }

  #withClient(subscription: SubscriptionDetails): NodeSubscription {
    const { session, consumer, offset, unsettled, waitingMessages, waitingBytes, droppedMessages } = subscription;
    const { address = null, unsentBytes = 0, ...identity } = this.#ports.client(session) ?? {};
    const backlog = { unsettled, waitingMessages, waitingBytes, unsentBytes, droppedMessages };
    return { session, client: address, ...identity, consumer, ...(offset !== undefined && { offset }), ...backlog };
  }
}

/**
 * Whether a reason that concerns the queue or a node also explains why this message does not move. If a consumer holds
 * the message, only the reasons that block that consumer apply.
 */
function appliesToMessage({ code, node, session }: Reason, { holder }: MessageDetails, input: ExplainInput): boolean {
  // A dead letter has a reason of its own, so the queue's reasons about dead letters would repeat it.
  if (code === 'dead-letters' || code === 'died') return false;
  // The failures can be those of other messages.
  if (code === 'failing') return false;
  if (holder === null) return true;
  const { consumer } = holder;
  // The message's own reasons already report its group.
  const isOfGroups = code === 'group-held' || code === 'group-order';
  if (holder.state === 'ready') return !isOfGroups && (code !== 'not-selected' || consumer === null);
  if (holder.state !== 'held' || consumer === null || node !== consumer.node) return false;
  if (code === 'node-waits' || code === 'node-behind') return true;
  return code === 'slow-socket' && session === findSubscription(input, consumer.node, consumer.consumer)?.session;
}

/** Returns the subscriptions that the message waits for: that of its holder, or all of its queue if it is ready. */
function viewOfReceivers({ holder }: MessageDetails, { nodes }: ExplainInput): SubscriptionsInput {
  if (holder?.state === 'ready') return { nodes };
  const held = holder?.state === 'held' ? holder.consumer : null;
  const ofHolder = nodes.filter(({ node }) => node === held?.node);
  return {
    nodes: ofHolder.map(({ node, subscriptions }) => ({
      node,
      subscriptions: subscriptions.filter(({ consumer }) => consumer === held!.consumer),
    })),
  };
}

function backlogOf({ unsentBytes, waitingBytes, unsettled }: NodeSubscription): number {
  return unsentBytes + waitingBytes + unsettled;
}
