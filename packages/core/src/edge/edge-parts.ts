import { TurnBudget, TurnList } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerEffect } from '../model/effects.ts';
import { AdvisoryEvents } from './advisory-events.ts';
import { DurableUnsubscribes } from './durable-unsubscribes.ts';
import { EarlyReplies } from './early-replies.ts';
import type { EdgeOptions, EdgeState } from './edge-options.ts';
import { EdgeSessions } from './edge-sessions.ts';
import { LocalCopySubscriptions } from './local-copy-subscriptions.ts';
import { MultiQueueSubscriptions } from './multi-queue-subscriptions.ts';
import { NodeOutbox } from './node-outbox.ts';
import { PendingTopicRequests } from './pending-topic-requests.ts';
import { ProposalStream } from './proposal-stream.ts';
import { QueueCapacity } from './queue-capacity.ts';
import { QueueSubscriptions } from './queue-subscriptions.ts';
import { SessionSubscriptions } from './session-subscriptions.ts';
import { SettlementBatch } from './settlement-batch.ts';
import { SlowSubscribers } from './slow-subscribers.ts';
import { TopicFanOut } from './topic-fan-out.ts';
import { TopicMessages } from './topic-messages.ts';

/** Maximum messages that this node's clients receive in a turn. */
const deliveriesPerTurn = 500;

/** The parts of the edge that handle requests, deliveries and the master's messages in common. */
export interface EdgeParts {
  /** Another one after a snapshot has replaced it. */
  state: EdgeState;
  /** Messages that clients may still receive in this turn of the event loop. */
  readonly turnBudget: TurnBudget;
  readonly turns: TurnList<BrokerEffect[]>;
  readonly outbox: NodeOutbox;
  readonly stream: ProposalStream;
  readonly capacity: QueueCapacity;
  readonly settlements: SettlementBatch;
  readonly earlyReplies: EarlyReplies;
  readonly consumers: QueueSubscriptions;
  readonly topics: TopicFanOut;
  readonly topicMessages: TopicMessages;
  readonly topicRequests: PendingTopicRequests;
  readonly localCopies: LocalCopySubscriptions;
  readonly unbindings: DurableUnsubscribes;
  readonly multiQueue: MultiQueueSubscriptions;
  readonly advisories: AdvisoryEvents;
  readonly sessions: EdgeSessions;
}

export function createEdgeParts(initial: EdgeState, names: DestinationNames, options: EdgeOptions): EdgeParts {
  const { wallMs, filterOf, policyOf, mayRead } = options;
  const state = (): EdgeState => parts.state;
  const outbox = new NodeOutbox();
  const turns = new TurnList<BrokerEffect[]>(options.checksTurnLists);
  const turnBudget = new TurnBudget(deliveriesPerTurn);
  const slowSubscribers = new SlowSubscribers(options);
  const topics = new TopicFanOut(filterOf, {
    ...{ turns, budget: turnBudget, now: wallMs },
    onBehind: (behind, effects) => {
      for (const consumer of slowSubscribers.applyPolicies(behind, effects)) sessions.closeSlow(consumer, effects);
    },
  });
  const capacity = new QueueCapacity(names, options);
  const stream = new ProposalStream(names, outbox, options, capacity);
  const settlements = new SettlementBatch(stream, outbox, (queue) => capacity.isLimited(queue));
  const earlyReplies = new EarlyReplies(outbox, turns);
  const consumers = new QueueSubscriptions(outbox, settlements);
  const topicRequests = new PendingTopicRequests(outbox);
  const localCopies = new LocalCopySubscriptions(outbox, turns, turnBudget);
  const unbindings = new DurableUnsubscribes(outbox);
  const multiQueue = new MultiQueueSubscriptions({
    turns,
    consumers,
    state,
    mayRead,
    whenSynced: (callback) => localCopies.whenSynced(callback),
  });
  const advisories = new AdvisoryEvents(outbox);
  const shared = { names, settlements, consumers, topics, topicRequests, localCopies, unbindings, multiQueue };
  const subscriptions = new SessionSubscriptions({
    ...shared,
    ...{ state, now: wallMs, filterOf, policyOf, mayRead },
    featureLevel: options.featureLevel,
    lastPublished: () => stream.publications.lastNumber,
  });
  const onSessionEnded = (session: SessionId): void => advisories.endSession(session);
  const sessions = new EdgeSessions({ ...shared, stream, subscriptions, state, earlyReplies, onSessionEnded }, options);
  const parts: EdgeParts = {
    ...shared,
    ...{ state: initial, turnBudget, turns, outbox, stream, capacity, earlyReplies, advisories, sessions },
    topicMessages: new TopicMessages(topics, stream, state),
  };
  return parts;
}
