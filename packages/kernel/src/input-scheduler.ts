import { TurnQueue } from './turn-budget.ts';
import type { Clock } from './clock.ts';

/**
 * Shares the turns of the event loop fairly among a node's clients. However many clients connect, send or disconnect at
 * once, each turn does a limited amount of each kind of work, about 10 ms of processor time. The rest follows in later
 * turns, in order of arrival. Each kind has its own queue, so that no SEND waits for thousands of clients that come or
 * leave.
 */
export class InputScheduler {
  /** Frames of all clients. A client's first frame in a turn does not wait for this budget. */
  readonly frames: TurnQueue;
  /** Connected clients whose frames are processed. */
  readonly senders: TurnQueue;
  /** Connections that begin or end, with their sessions, subscriptions and sockets. */
  readonly connections: TurnQueue;

  constructor(clock: Pick<Clock, 'atNextTurn'>) {
    this.frames = new TurnQueue(clock, 2048);
    this.senders = new TurnQueue(clock, 512);
    this.connections = new TurnQueue(clock, 64);
  }

  /** Runs all or part of the close of a connection: immediately if no other connection waits. */
  runClose(work: () => void): void {
    this.connections.run(work);
  }
}
