import type { LogPosition } from '@lockstep/kernel';
import type { BrokerOptions } from '../model/options.ts';
import type { Queue } from '../state/queues/queue.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { Scheduler, WorkingPart } from './scheduler.ts';

/** The news that parts of the master can get. A part has the methods of the events that concern it. */
export interface MasterEvents {
  /** The policies, or the other settings in `BrokerOptions`, have changed. */
  handlePolicyChange(): void;
  /**
   * The records that any part has requested through `BrokerOptions.records` were read, one for each position. Null: that
   * record can't be read.
   */
  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void;
  /** A consumer has left the queue. */
  handleConsumerLeft(queue: string): void;
  /** The mastership ends. The part must leave nothing of its own in the replicated state's objects. */
  close(): void;

  // The state reports the following events while it applies the log. A method must not search the list of a queue,
  // and usually just notes the name and wakes its part.

  /** A queue was created or destroyed. */
  handleQueueChange(queue: string, event: 'created' | 'destroyed'): void;
  /** An empty queue that is not a stream gets a message. Reported only while some policy makes queues streams. */
  handleQueueFilled(queue: Queue): void;
  /** The empty queue of a virtual topic gets a message. */
  handleVirtualQueueFilled(queue: Queue): void;
  /**
   * The queue may have messages for another name of itself (`AliasForwarder`), from that position on: it gets its first
   * message or an old one, or a subscription takes its name.
   */
  handleAliasCandidate(queue: string, from?: number): void;
  /** A client has replaced or removed the message by its key. */
  handleSuperseded(queue: Queue, position: number): void;
  /** A stream has changed. `isAdded`: it has got a message. */
  handleStreamActivity(queue: string, isAdded: boolean): void;
}

/** One job of the master (ADR 0064). It may do work at the end of a turn, and may handle any of the events. */
export type MasterPart = Partial<WorkingPart & MasterEvents>;

/** Returns events that go to each of the parts that has their method, in the order of the parts. */
export function eventsFor(parts: readonly MasterPart[]): MasterEvents {
  function toAll<Name extends keyof MasterEvents>(name: Name): MasterEvents[Name] {
    const handlers: ((...details: never[]) => void)[] = parts.flatMap((part) => part[name]?.bind(part) ?? []);
    // Some events are on the path of every message. With one handler, they cost no further call.
    if (handlers.length === 1) return handlers[0] as MasterEvents[Name];
    return (...details: never[]) => handlers.forEach((handle) => handle(...details));
  }
  return {
    handlePolicyChange: toAll('handlePolicyChange'),
    handleRecords: toAll('handleRecords'),
    handleConsumerLeft: toAll('handleConsumerLeft'),
    close: toAll('close'),
    handleQueueChange: toAll('handleQueueChange'),
    handleQueueFilled: toAll('handleQueueFilled'),
    handleVirtualQueueFilled: toAll('handleVirtualQueueFilled'),
    handleAliasCandidate: toAll('handleAliasCandidate'),
    handleSuperseded: toAll('handleSuperseded'),
    handleStreamActivity: toAll('handleStreamActivity'),
  };
}

/** The receiver of the state's events. */
export interface StateAudience {
  readonly events: MasterEvents;
  readonly scheduler: Scheduler;
  readonly options: Pick<BrokerOptions, 'hasStreamPolicies'>;
}

/** Makes the state report to the parts of a mastership, or (null) to nobody. Call it again when the policies change. */
export function listenToState(state: ReplicatedState, audience: StateAudience | null): void {
  const { messages, declarations } = state;
  const events = audience?.events;
  // These changes are rare, so all parts simply check whether they have work.
  state.onRareChange = audience && (() => audience.scheduler.wakeAll());
  messages.directory.watcher = events ? { changed: events.handleQueueChange } : null;
  messages.onQueueFilled = audience?.options.hasStreamPolicies() ? audience.events.handleQueueFilled : null;
  messages.onVirtualQueueFilled = events?.handleVirtualQueueFilled ?? null;
  messages.onPossibleAliasFilled = events?.handleAliasCandidate ?? null;
  messages.lateArrivals.onAdded = events?.handleAliasCandidate ?? null;
  declarations.onForwardingTarget = events?.handleAliasCandidate ?? null;
  messages.keys.onSuperseded = events?.handleSuperseded ?? null;
  messages.streams.onActivity = events?.handleStreamActivity ?? null;
}
