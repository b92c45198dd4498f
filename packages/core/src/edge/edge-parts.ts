import { TurnBudget, TurnList } from '@lockstep/kernel';

import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerEffect } from '../model/effects.ts';
import type { WindowFreeze } from '../model/prefetch-window.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import { AdvisoryEvents } from './topics/advisory-events.ts';
import { BareSubscriptions } from './queues/bare-subscriptions.ts';
import { DurableUnsubscribes } from './declarations/durable-unsubscribes.ts';
import { SessionDeclarations } from './declarations/session-declarations.ts';
import type { EdgeContext, EdgeOptions } from './edge-context.ts';
import { IdPace } from './limits/id-pace.ts';
import { KeyQuestions } from './keys/key-questions.ts';
import { LocalCopySubscriptions } from './queues/local-copy-subscriptions.ts';
import { MultiQueueSubscriptions } from './queues/multi-queue-subscriptions.ts';
import { NodeOutbox } from './nodes/node-outbox.ts';
import { PendingTopicRequests } from './topics/pending-topic-requests.ts';
import { ProposalSequence } from './nodes/proposal-sequence.ts';
import { Pulls } from './queues/pulls.ts';
import { QueueSubscriptions } from './queues/queue-subscriptions.ts';
import { SettlementBatch } from './queues/settlement-batch.ts';
import { MergeBudget } from './streams/stream-merge.ts';
import { StreamReaders } from './streams/stream-readers.ts';
import { TopicFanOut } from './topics/topic-fan-out.ts';
import type { CloseSlow } from './topics/topic-fan-out.ts';
import { TopicMessages } from './topics/topic-messages.ts';
import { DelayCancellations } from './schedules/delay-cancellations.ts';
import { OwnBranches } from './branches/own-branches.ts';

/** Maximum messages that this node's clients receive in a turn. */
const deliveriesPerTurn = 500;

/** The parts of the edge that both the sessions' requests and the master's messages reach. */
export class EdgeParts implements EdgeContext {
  readonly options: EdgeOptions;
  readonly names: DestinationNames;
  state: ReplicatedState;
  readonly outbox: NodeOutbox = new NodeOutbox();
  readonly turns: TurnList<BrokerEffect[]>;
  readonly turnBudget: TurnBudget = new TurnBudget(deliveriesPerTurn);
  readonly mergeBudget: MergeBudget = new MergeBudget(() => this.state.messages.streams.nonEmpty.size);
  readonly freeze: WindowFreeze = { isOn: false };
  /** See `NodePressure`. */
  refusesConsumers = false;
  readonly sequence: ProposalSequence = new ProposalSequence(this);
  readonly settlements: SettlementBatch = new SettlementBatch(this, this.sequence);
  readonly consumers: QueueSubscriptions = new QueueSubscriptions(this, this.settlements);
  readonly declarations: SessionDeclarations = new SessionDeclarations(this.outbox, this.consumers);
  readonly branches: OwnBranches = new OwnBranches(this, this.consumers, this.sequence);
  readonly localCopies: LocalCopySubscriptions = new LocalCopySubscriptions(this);
  readonly readers: StreamReaders;
  readonly multiQueue: MultiQueueSubscriptions = new MultiQueueSubscriptions(this, this.consumers, this.localCopies);
  readonly bare: BareSubscriptions = new BareSubscriptions(this);
  readonly cancellations: DelayCancellations = new DelayCancellations(this, this.sequence);
  readonly keyQuestions: KeyQuestions = new KeyQuestions(this, this.sequence);
  readonly idPace: IdPace = new IdPace(this);
  readonly topics: TopicFanOut;
  readonly pulls: Pulls;
  readonly topicMessages: TopicMessages;
  readonly topicRequests: PendingTopicRequests = new PendingTopicRequests(this.outbox);
  readonly unbindings: DurableUnsubscribes = new DurableUnsubscribes(this.outbox);
  readonly advisories: AdvisoryEvents = new AdvisoryEvents(this.outbox);

  constructor(state: ReplicatedState, names: DestinationNames, options: EdgeOptions, closeSlow: CloseSlow) {
    this.options = options;
    this.names = names;
    this.state = state;
    this.turns = new TurnList(options.checksInvariants);
    this.topics = new TopicFanOut(this, closeSlow);
    this.pulls = new Pulls(this, this.multiQueue, this.topics);
    this.readers = new StreamReaders(this);
    this.localCopies.onRemoved = (subscription) => this.readers.remove(subscription);
    this.branches.followState();
    this.topicMessages = new TopicMessages(this, this.topics, this.sequence, this.branches);
  }
}
