import type { Duplex } from 'node:stream';

import { nowMs } from '../plan.ts';
import type { Span, WorkerPlan } from '../plan.ts';
import { open } from './connection.ts';
import { Latencies } from './latencies.ts';
import type { Host, Role } from './role.ts';
import { Sends } from './sends.ts';

/** Messages in one write, few enough that their time stamps are correct. */
const writeBytesMax = 65_536;

/** All producers of one process. */
export class Producers implements Role {
  readonly plan: WorkerPlan;
  readonly #host: Host;
  readonly #all: Producer[] = [];
  #latencies: Latencies | null = null;
  #sent = 0;
  #delivered = 0;
  #receipts = 0;
  span: Span | null = null;

  constructor(plan: WorkerPlan, host: Host) {
    this.plan = plan;
    this.#host = host;
    for (let i = 0; i < plan.connections; i++) this.#all.push(new Producer(this, i));
  }

  go(span: Span): void {
    this.span = span;
    this.#latencies = new Latencies(span);
    for (const producer of this.#all) producer.begin();
  }

  delivered(messages: number): void {
    this.#delivered = messages;
    for (const producer of this.#all) producer.pump();
  }

  ready(): void {
    this.#host.ready();
  }

  /** Reserves up to `count` messages or transactions that may be sent now. */
  take(wanted: number): number {
    const { backlogMax, messages, batch } = this.plan;
    const each = Math.max(1, batch);
    const room = backlogMax === 0 ? Infinity : backlogMax - (this.#sent - this.#delivered);
    const left = messages === 0 ? Infinity : messages - this.#sent;
    // However small the limit, one message may always be in flight.
    const taken = Math.min(wanted, Math.max(this.#sent <= this.#delivered ? 1 : 0, Math.floor(room / each)), left);
    this.#sent += Math.max(0, taken) * each;
    return Math.max(0, taken);
  }

  receipt(now: number, sentAtMicros: number): void {
    this.#latencies?.record('receipt', now, sentAtMicros);
    if (++this.#receipts === this.plan.messages) this.#host.end();
  }

  get latencies(): Latencies {
    return this.#latencies ?? new Latencies({ measureFromMs: 0, measureToMs: 0, drainToMs: 0 });
  }
}

class Producer {
  readonly #all: Producers;
  readonly #sends: Sends;
  readonly #atOnce: number;
  readonly #index: number;
  #socket: Duplex | null = null;
  #openReceipts = 0;
  /** With a rate: when the next message is due. */
  #dueMs = 0;
  #waits = false;

  constructor(all: Producers, index: number) {
    const { plan } = all;
    this.#all = all;
    this.#index = index;
    this.#sends = new Sends(plan);
    this.#atOnce = Math.max(1, Math.floor(writeBytesMax / ((plan.bodyBytes + 100) * Math.max(1, plan.batch))));
    open(plan.ports[index % plan.ports.length]!, plan, {
      onConnected: (socket) => {
        this.#socket = socket;
        all.ready();
      },
      onFrames: (frames) => {
        const now = nowMs();
        this.#openReceipts -= frames.length;
        for (const frame of frames) all.receipt(now, Number(frame.header('receipt-id')));
        this.pump();
      },
    });
  }

  begin(): void {
    const { rate, connections } = this.#all.plan;
    if (rate === 0) this.pump();
    else {
      const gapMs = (connections * 1000) / rate;
      this.#dueMs = nowMs() + (this.#index * gapMs) / connections;
      setInterval(() => this.#sendDue(gapMs), 1);
    }
  }

  /** Sends as much as the limits allow, and continues as receipts and deliveries make room. */
  pump(): void {
    const { plan, span } = this.#all;
    if (this.#waits || plan.rate > 0 || span === null) return;
    const now = nowMs();
    if (now >= span.measureToMs) return;
    const open = plan.window === 0 ? Infinity : plan.window - this.#openReceipts;
    const count = this.#all.take(Math.min(open, this.#atOnce));
    if (count === 0) return;
    this.#waits = true;
    const goOn = (): void => {
      this.#waits = false;
      this.pump();
    };
    if (this.#write(count, now)) setImmediate(goOn);
    else this.#socket!.once('drain', goOn);
  }

  #sendDue(gapMs: number): void {
    const { plan, span } = this.#all;
    const now = nowMs();
    if (now >= span!.measureToMs) return;
    for (; this.#dueMs <= now; this.#dueMs += gapMs) {
      if (plan.window > 0 && this.#openReceipts >= plan.window) return;
      if (this.#all.take(1) === 0) return;
      this.#write(1, this.#dueMs);
    }
  }

  /** Returns false when the socket's buffer is full. */
  #write(count: number, stampMs: number): boolean {
    const socket = this.#socket!;
    if (this.#all.plan.window > 0) this.#openReceipts += count;
    socket.cork();
    let goesOn = true;
    for (const bytes of this.#sends.make(count, stampMs)) goesOn = socket.write(bytes);
    socket.uncork();
    return goesOn;
  }
}
