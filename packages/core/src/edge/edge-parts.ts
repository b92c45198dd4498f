import { TurnBudget } from '@lockstep/kernel';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { AdvisoryEvents } from './advisory-events.ts';
import { DurableUnsubscribes } from './durable-unsubscribes.ts';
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
  readonly outbox: NodeOutbox;
  readonly stream: ProposalStream;
  readonly capacity: QueueCapacity;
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
  const { wallMs, rules, filterOf, policyOf, mayRead } = options;
  const state = (): EdgeState => parts.state;
  const outbox = new NodeOutbox();
  const topics = new TopicFanOut(filterOf);
  const capacity = new QueueCapacity(names, options);
  const stream = new ProposalStream(names, outbox, options, capacity);
  const consumers = new QueueSubscriptions(outbox, (settling) => rules.heldForAttach(settling));
  const topicRequests = new PendingTopicRequests(outbox);
  const localCopies = new LocalCopySubscriptions(outbox);
  const unbindings = new DurableUnsubscribes(outbox);
  const multiQueue = new MultiQueueSubscriptions({
    consumers,
    state,
    mayRead,
    whenSynced: (callback) => localCopies.whenSynced(callback),
  });
  const advisories = new AdvisoryEvents(outbox);
  const subscriptions = new SessionSubscriptions({
    names,
    consumers,
    topics,
    topicRequests,
    localCopies,
    unbindings,
    multiQueue,
    state,
    lastPublished: () => stream.publications.lastNumber,
    now: wallMs,
    featureLevel: options.featureLevel,
    filterOf,
    policyOf,
    mayRead,
  });
  const sessions = new EdgeSessions(
    {
      names,
      stream,
      consumers,
      subscriptions,
      state,
      isLimited: (queue) => capacity.isLimited(queue),
      onSessionEnded: (session) => advisories.endSession(session),
    },
    options,
  );
  const parts: EdgeParts = {
    state: initial,
    turnBudget: new TurnBudget(deliveriesPerTurn),
    outbox,
    stream,
    capacity,
    consumers,
    topics,
    topicMessages: new TopicMessages(topics, stream, state),
    topicRequests,
    localCopies,
    unbindings,
    multiQueue,
    advisories,
    sessions,
  };
  return parts;
}
