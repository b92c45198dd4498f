import type { SessionId } from '@lockstep/kernel';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { ProposalStreamView } from '../state/proposal-stream-state.ts';
import type { TemporaryQueues } from '../state/temporary-queues.ts';
import type { EarlyReplies } from './early-replies.ts';
import type { ProposalStream } from './proposal-stream.ts';
import type { QueueCapacityOptions, QueueUsage } from './queue-capacity.ts';
import type { QueueLookup } from './browsed-queues.ts';
import type { QueueSubscriptions } from './queue-subscriptions.ts';
import type { SessionSubscriptions } from './session-subscriptions.ts';
import type { SettlementBatch } from './settlement-batch.ts';
import type { SlowSubscribersOptions } from './slow-subscribers.ts';

export interface EdgeSessionsOptions {
  readonly messageBytesMax: number;
  readonly commandBytesMax: number;
  readonly requestBytesMax: number;
  readonly waitingBytesMax: number;
  readonly featureLevel: () => number;
}

/** Collaborators of the sessions. */
export interface EdgeSessionsParts {
  readonly names: DestinationNames;
  readonly stream: ProposalStream;
  readonly settlements: SettlementBatch;
  readonly earlyReplies: EarlyReplies;
  readonly consumers: QueueSubscriptions;
  readonly subscriptions: SessionSubscriptions;
  readonly state: () => EdgeState;
  /** Called when a session has ended. */
  readonly onSessionEnded: (session: SessionId) => void;
}

/** The parts of the replicated state that a node's edge reads. */
export interface EdgeState extends QueueLookup, QueueUsage {
  readonly queues: QueueLookup['queues'] & QueueUsage['queues'];
  /** Each node's proposal stream: its epoch, the process that opened it, and its last completed number. */
  readonly streams: ReadonlyMap<string, Pick<ProposalStreamView, 'epoch' | 'run' | 'number' | 'leaseExpiredAt'>>;
  readonly temporaryQueues: Pick<TemporaryQueues, 'hasOwner'>;
}

type Shared = Pick<BrokerOptions, 'node' | 'run' | 'wallMs' | 'policyOf' | 'filterOf' | 'mayRead'>;

export interface EdgeOptions extends Shared, EdgeSessionsOptions, SlowSubscribersOptions, QueueCapacityOptions {
  readonly checksTurnLists: boolean;
  /** The master has reported the logical broker's time. */
  readonly onMasterTime: (timeMs: number) => void;
}
