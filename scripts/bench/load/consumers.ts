import type { Duplex } from 'node:stream';

import type { Frame } from '@lockstep/stomp-server/codec';

import { nowMs } from '../plan.ts';
import type { Span, WorkerPlan } from '../plan.ts';
import { open } from './connection.ts';
import { Latencies } from './latencies.ts';
import type { Host, Role } from './role.ts';

/** Connections that are opened at the same time, since a listener's backlog is limited. */
const connectingMax = 50;
/** Interval at which consumers report their progress to producers. */
const tellEveryMs = 2;
const blankByte = 32;
const zeroCode = 48;

/** All consumers of one process. */
export class Consumers implements Role {
  readonly #plan: WorkerPlan;
  readonly #host: Host;
  readonly #sockets: Duplex[] = [];
  #latencies: Latencies = new Latencies({ measureFromMs: 0, measureToMs: 0, drainToMs: 0 });
  #opened = 0;
  #subscribed = 0;
  #received = 0;
  #toldMs = 0;
  #telling: NodeJS.Timeout | null = null;

  constructor(plan: WorkerPlan, host: Host) {
    this.#plan = plan;
    this.#host = host;
    for (let i = 0; i < connectingMax; i++) this.#openNext();
  }

  go(span: Span): void {
    this.#latencies = new Latencies(span);
    if (this.#plan.subscribesLate) for (const socket of this.#sockets) this.#subscribe(socket);
  }

  delivered(): void {
    // Only producers need this.
  }

  get latencies(): Latencies {
    return this.#latencies;
  }

  #openNext(): void {
    const { ports, connections } = this.#plan;
    if (this.#opened === connections) return;
    let socket: Duplex | null = null;
    open(ports[this.#opened++ % ports.length]!, this.#plan, {
      onConnected: (connected) => {
        socket = connected;
        this.#sockets.push(connected);
        if (this.#plan.subscribesLate) this.#handleReady();
        else this.#subscribe(connected);
      },
      onFrames: (frames) => this.#take(frames, socket!),
    });
  }

  #handleReady(): void {
    this.#openNext();
    this.#host.ready();
  }

  /** The last SUBSCRIBE has a receipt, which confirms all of them. */
  #subscribe(socket: Duplex): void {
    const { targets: all, hasOwnTargets, acknowledges } = this.#plan;
    const targets = hasOwnTargets === true ? [all[this.#subscribed++]!] : all;
    const ack = acknowledges ? 'client-individual' : 'auto';
    const frames = targets.map((target, i) => {
      const receipt = i === targets.length - 1 ? 'receipt:subscribed\n' : '';
      return `SUBSCRIBE\nid:${i}\nack:${ack}\n${target}${receipt}\n\0`;
    });
    socket.write(frames.join(''));
  }

  #take(frames: readonly Frame[], socket: Duplex): void {
    const now = nowMs();
    let acks = '';
    for (const frame of frames) {
      if (frame.command !== 'MESSAGE') {
        if (!this.#plan.subscribesLate) this.#handleReady();
        continue;
      }
      this.#received++;
      this.#latencies.record('delivery', now, stampOf(frame.body));
      if (this.#plan.acknowledges) acks += `ACK\nid:${frame.header('ack')}\n\n\0`;
      if (this.#received === this.#plan.messages) this.#host.end();
    }
    if (acks !== '') socket.write(acks, 'latin1');
    if (now - this.#toldMs >= tellEveryMs) this.#tell(now);
    else this.#telling ??= setTimeout(() => this.#tell(nowMs()), tellEveryMs);
  }

  #tell(now: number): void {
    if (this.#telling !== null) clearTimeout(this.#telling);
    this.#telling = null;
    this.#toldMs = now;
    this.#host.tellDelivered(this.#received);
  }
}

/** The number before the first blank. */
function stampOf(body: Uint8Array): number {
  let value = 0;
  for (let i = 0; body[i] !== blankByte; i++) value = value * 10 + body[i]! - zeroCode;
  return value;
}
