import { passAll } from '@lockstep/core';

import { BridgeMemory } from '../../src/bridge/bridge-memory.ts';
import type { BridgeOptions } from '../../src/bridge/bridge-options.ts';
import type { BridgeAction, ConnectionAction, LocalStore } from '../../src/bridge/bridge-types.ts';
import { Bridge } from '../../src/bridge/bridge.ts';
import { rabbitMq } from '../../src/bridge/dialects/rabbitmq.ts';
import { bridgeWindowBytes } from '../../src/bridge/send/sent-messages.ts';
import { Side } from '../link/link-bench.ts';
import { BenchStore } from '../link/bench-store.ts';
import type { Mail } from '../link/bench-store.ts';
import { RemoteBroker, sizeOf } from './remote-broker.ts';

export function mail(id: string, destination: string, path: readonly string[] = []): Mail {
  return { id, destination, path, origin: '', to: [] };
}

export function ids(count: number, prefix: string = 'm'): readonly string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

/** A real link, a bridge, and a broker that speaks only STOMP. The test decides when actions and events are delivered. */
export class BridgeBench {
  readonly near: Side;
  readonly remote: RemoteBroker = new RemoteBroker();
  readonly memory: BridgeMemory = new BridgeMemory();
  /** The limits of this broker: messages by queue, and the size of a message. */
  readonly messagesMax: Map<string, number> = new Map();
  messageBytesMax: number = Infinity;
  /** The transient messages that the bridge has dropped, as `DESTINATION CAUSE`. */
  readonly drops: string[] = [];
  bridge: Bridge<Mail> | null = null;
  readonly #options: Partial<BridgeOptions<Mail>>;
  /** Actions on their way to the remote broker. */
  readonly #orders: ConnectionAction<Mail>[] = [];
  #opened = 0;

  constructor(options: Partial<BridgeOptions<Mail>> = {}) {
    this.#options = options;
    this.near = new Side(new BenchStore('paris'), true, {
      windowBytesMin: bridgeWindowBytes,
      refusalPause: { ms: 500, msMax: 500 },
      admits: (destination, bytes) => this.bridge?.admits(destination, bytes, this.near.nowMs) ?? true,
    });
  }

  /** Each as `KIND DESTINATION`. */
  get obstacles(): readonly string[] {
    return this.bridge!.obstacles(this.near.nowMs).map(({ kind, destination }) => `${kind} ${destination}`);
  }

  /** The messages of a queue of this broker. */
  stored(queue: string = '/queue/q'): readonly string[] {
    return [...(this.near.state.queues.get(queue)?.values() ?? [])].map(({ mail }) => mail.id);
  }

  /** Removes and returns the messages of a queue of this broker. */
  consume(queue: string = '/queue/q'): readonly string[] {
    const found = this.stored(queue);
    this.near.state.queues.get(queue)?.clear();
    return found;
  }

  /** Sends messages to a queue of this broker. The link takes them when it may. */
  send(queue: string, bodies: readonly string[]): void {
    for (const id of bodies) this.near.state.enqueue(mail(id, queue));
  }

  connect(): void {
    const { near, memory } = this;
    memory.drained.setDrains(this.#options.drains ?? []);
    this.bridge = new Bridge<Mail>({
      broker: 'paris',
      peer: 'stomp:far',
      link: 'l',
      dialect: rabbitMq,
      reportsConsumers: false,
      fetches: true,
      listed: ['/queue/q'],
      drains: [],
      replies: null,
      exchanges: [],
      recorded: [],
      filter: passAll,
      prefetch: 5,
      openedMs: ++this.#opened,
      memory,
      store: this.#store,
      sizeOf,
      checksInvariants: true,
      ...this.#options,
    });
    near.step({ type: 'connected' });
    this.turn();
  }

  /** The link and the bridge, which share a process, exchange messages until both are idle. */
  turn(): void {
    const { near } = this;
    while (this.bridge !== null) {
      const actions: BridgeAction<Mail>[] = [];
      this.#dispatch();
      for (const message of near.outbox.splice(0)) this.bridge.handleLinkMessage(message, near.nowMs, actions);
      this.bridge.flush(near.nowMs, actions);
      if (actions.length === 0) return;
      this.#act(actions);
    }
  }

  /** Delivers one action to the remote broker. Returns false if there is none. */
  deliverAction(): boolean {
    const order = this.#orders.shift();
    if (order !== undefined) this.remote.take(order);
    return order !== undefined;
  }

  /** Delivers one event from the remote broker. Returns false if there is none. */
  deliverEvent(): boolean {
    const event = this.remote.outbox.shift();
    if (event === undefined || this.bridge === null) return false;
    const actions: BridgeAction<Mail>[] = [];
    this.bridge.handleRemoteEvent(event, this.near.nowMs, actions);
    this.#act(actions);
    this.turn();
    return true;
  }

  /** Delivers everything, until both sides are idle. */
  runUntilIdle(): void {
    this.turn();
    while (this.deliverAction() || this.deliverEvent()) this.turn();
  }

  /** Lets time pass, and acts only when the bridge or the link has asked for it. */
  wait(ms: number): void {
    const { near } = this;
    const endMs = near.nowMs + ms;
    this.runUntilIdle();
    while (near.nowMs < endMs) {
      const nextMs = Math.min(this.bridge!.nextMs(near.nowMs), near.link.nextMs);
      if (nextMs <= near.nowMs) throw new Error('a turn is due that has nothing to do');
      near.nowMs = Math.min(nextMs, endMs);
      near.step({ type: 'tick' });
      if (nextMs <= endMs) this.runUntilIdle();
    }
  }

  cut(isRequested: boolean = false): void {
    this.bridge?.end(isRequested, this.near.nowMs);
    this.bridge = null;
    this.#orders.length = 0;
    this.remote.cut();
    this.near.outbox.length = 0;
    this.near.step({ type: 'disconnected', reason: 'cut', refused: null });
  }

  get #store(): LocalStore {
    const countFree = (queue: string): number => (this.messagesMax.get(queue) ?? Infinity) - this.stored(queue).length;
    return {
      countFree,
      countDropped: ({ destination }, cause) => void this.drops.push(`${destination} ${cause}`),
      refusalOf: (queue, bytes) => {
        if (bytes > this.messageBytesMax) return { code: 'too-large', message: 'too large' };
        return countFree(queue) > 0 ? null : { code: 'queue-full', message: 'full' };
      },
      bound: () => {
        const series = this.near.state.series;
        if (series === null) return null;
        const at = (number: number): { position: number; size: number } | undefined => {
          const bound = series.at(number);
          return bound && { position: bound.position, size: sizeOf(bound.mail) };
        };
        return { settled: series.settled, at };
      },
    };
  }

  /** Binds the messages that the link takes, as the dispatcher does. */
  #dispatch(): void {
    const { state, link, demand, nowMs } = this.near;
    for (const [queue, messages] of state.queues) {
      if (demand.routesFor(queue).length === 0) continue;
      for (const stored of messages.values()) {
        const { bound, mail } = stored;
        if (bound || link.freeWindow(nowMs) === 0 || !link.passes(queue, sizeOf(mail))) continue;
        state.bind(stored);
      }
    }
    this.near.step({ type: 'tick' });
  }

  #act(actions: readonly BridgeAction<Mail>[]): void {
    for (const action of actions) {
      if (action.type === 'toLink') this.near.step({ type: 'received', message: action.message });
      else if ('connection' in action) this.#orders.push(action);
    }
  }
}
