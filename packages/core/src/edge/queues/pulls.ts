import type { BrokerEffect } from '../../model/effects.ts';
import type { PullWait } from '../../model/pulls.ts';
import type { MasterMessage } from '../../protocol/messages.ts';
import { Timers } from '../../time/timers.ts';
import type { Cancel } from '../../time/timers.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';
import type { TopicFanOut } from '../topics/topic-fan-out.ts';
import type { TopicSubscription } from '../topics/topic-subscription.ts';
import type { MultiQueueSubscriptions } from './multi-queue-subscriptions.ts';
import { PullState } from './pull-state.ts';
import type { Pull } from './pull-state.ts';

/** Where the messages of a subscription come from. */
export interface PullSources {
  readonly queues: 'none' | 'one' | 'several';
  readonly topic: TopicSubscription | null;
}

interface Puller {
  readonly state: PullState;
  /** A subscription to one queue can get further queues at any time. */
  readonly sources: () => PullSources;
  /** Set while a timer runs for the waiting pull. */
  cancelTimer: Cancel | null;
}

/**
 * The pulling subscriptions of this node (ADR 0066). The node keeps each pull and its time limit, so both outlast a
 * change of master. The master has only a *grant* for one message, which it uses or gives back:
 *
 * ```text
 *   event                      message to the master   its answer
 *   the client pulls           grant                   deliver, when it has a message
 *   the time limit has ended   endGrant                grantEnded, unless it has delivered
 * ```
 *
 * A subscription gets its next grant only when the last one has had its answer, and that message has reached the client
 * or gone back. So no message overtakes one that goes back.
 */
export class Pulls {
  readonly #context: EdgeContext;
  readonly #multiQueue: MultiQueueSubscriptions;
  readonly #topics: TopicFanOut;
  readonly #timers: Timers;
  readonly #byKey = new Map<number, Puller>();
  #changed = new Set<PullState>();
  /** The subscriptions whose empty answers wait until this node has added the consumers of new queues, or has read a topic's spooled messages. */
  #blocked: PullState[] = [];
  #lastKey = 0;

  constructor(context: EdgeContext, multiQueue: MultiQueueSubscriptions, topics: TopicFanOut) {
    this.#context = context;
    this.#multiQueue = multiQueue;
    this.#topics = topics;
    this.#timers = new Timers(context.options.monotonicMs);
  }

  /** Adds a subscription. Call `pull` once `sources` can describe it. */
  add({ id }: EdgeSession, subscription: number, sources: () => PullSources): PullState {
    const state = new PullState(++this.#lastKey, id, subscription, this.#noteChange);
    this.#byKey.set(state.key, { state, sources, cancelTimer: null });
    return state;
  }

  /** See the request `pull`. */
  pull(state: PullState, wait: PullWait | 'again'): void {
    const puller = this.#byKey.get(state.key);
    if (puller === undefined) return;
    if (wait === 'again') state.reopen();
    else if (wait === 'none') state.replace(null);
    else state.replace({ dueAtMs: this.#context.options.monotonicMs() + wait, empty: null, knowsQueues: false });
    const { topic } = puller.sources();
    if (topic?.hasWork === true) this.#topics.wake(topic);
  }

  /** The subscription ends or drains. Its waiting pull gets no answer. */
  remove(state: PullState | null): void {
    const puller = state === null ? undefined : this.#byKey.get(state.key);
    if (puller === undefined) return;
    puller.cancelTimer?.();
    puller.state.replace(null);
    this.#endGrant(puller.state, 'cancelled');
    this.#byKey.delete(puller.state.key);
  }

  clear(): void {
    this.#byKey.clear();
    this.#timers.clear();
  }

  /** The node attaches. All grants and all deliveries in transit are void. */
  restart(): void {
    for (const { state } of this.#byKey.values()) {
      state.grant = 'none';
      if (state.isInTransit) state.endTransit(false);
      if (state.waiting !== null) state.replace({ ...state.waiting, empty: null, knowsQueues: false });
    }
  }

  handleGrantEnded({ pull, isEmpty, reason }: Extract<MasterMessage, { type: 'grantEnded' }>): void {
    const state = this.#byKey.get(pull)?.state;
    if (state === undefined) return;
    // An answer for an earlier pull does not count, because a message may have come between the two.
    if (isEmpty && state.grant === state.waiting) state.waiting.empty = { reason };
    state.grant = 'none';
    this.#noteChange(state);
  }

  /** A pull can change after this part has run, when a message is written to its client. */
  get needsTurn(): boolean {
    return this.#changed.size > 0;
  }

  get nextInMs(): number {
    return this.#byKey.size === 0 ? Infinity : this.#timers.nextInMs;
  }

  get hasWork(): boolean {
    return this.#changed.size > 0 || this.#blocked.length > 0 || this.nextInMs !== Infinity;
  }

  flush(effects: BrokerEffect[]): void {
    this.#timers.run();
    if (this.#changed.size === 0 && this.#blocked.length === 0) return;
    const states = new Set([...this.#blocked, ...this.#changed]);
    this.#blocked = [];
    this.#changed = new Set();
    for (const { key } of states) {
      const puller = this.#byKey.get(key);
      if (puller !== undefined) this.#advance(puller, effects);
    }
  }

  readonly #noteChange = (state: PullState): void => {
    this.#changed.add(state);
    this.#context.turns.add(this);
  };

  #advance(puller: Puller, effects: BrokerEffect[]): void {
    const { state } = puller;
    const { waiting } = state;
    const { outbox, options } = this.#context;
    puller.cancelTimer?.();
    puller.cancelTimer = null;
    if (waiting === null) return this.#endGrant(state, 'cancelled');
    const sources = puller.sources();
    if (sources.topic?.hasWork === true) {
      this.#topics.wake(sources.topic);
      return this.#noteChange(state);
    }
    if (sources.topic?.isLoading === true) return void this.#blocked.push(state);
    if (state.isInTransit || !outbox.isOpen) return;
    if (waiting.empty !== null && this.#handleEmpty(state, waiting, sources, effects)) return;
    const leftMs = waiting.dueAtMs - options.monotonicMs();
    // Topics need no grant. But the master's answer follows all their messages that it has got, and so proves that
    // none is on its way.
    if (state.grant === 'none' && (sources.queues !== 'none' || leftMs <= 0)) {
      outbox.send({ type: 'grant', pull: state.key });
      state.grant = 'open';
    }
    if (leftMs <= 0) this.#endGrant(state, waiting);
    else if (leftMs !== Infinity) puller.cancelTimer = this.#timers.after(leftMs, () => this.#noteChange(state));
  }

  /**
   * The master has had nothing for the consumers that it knew. False: it must be asked again, because this node may
   * have learnt of further queues with the master's answer.
   */
  #handleEmpty(state: PullState, pull: Pull, { queues, topic }: PullSources, effects: BrokerEffect[]): boolean {
    const mayLackQueues = queues === 'several' && !pull.knowsQueues;
    if (mayLackQueues && this.#multiQueue.unfinishedTasks > 0) {
      this.#blocked.push(state);
      return true;
    }
    if (mayLackQueues) {
      pull.empty = null;
      pull.knowsQueues = true;
      return false;
    }
    const reason = topic?.hasWaiting === true ? 'memory' : pull.empty!.reason;
    effects.push({ type: 'pulledNothing', session: state.session, subscription: state.subscription, reason });
    state.waiting = null;
    return true;
  }

  #endGrant(state: PullState, cause: Pull | 'cancelled'): void {
    if (state.grant !== 'open') return;
    this.#context.outbox.send({ type: 'endGrant', pull: state.key });
    state.grant = cause;
  }
}
