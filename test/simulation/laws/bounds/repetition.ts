/** What a run adds in which wild clients repeat themselves. Plain data, like the run. */
import type { BrokerName, FrameStep, Headers } from '../run.ts';

/** The sizes of each node's machine, from which the node derives its default limits. */
interface Machine {
  readonly memoryBytes: number;
  readonly heapBytes: number;
  readonly diskBytes: number;
}

/** Frames that a wild client sends again and again. `{n}` in a header is the number of the round. */
export interface Habit {
  readonly broker: BrokerName;
  /** Of CONNECT, besides the login and the host. */
  readonly headers: Headers;
  readonly frames: readonly Pick<FrameStep, 'command' | 'headers' | 'padding'>[];
}

export interface Repetition {
  readonly machine: Machine;
  /** The virtual host of the wild clients. */
  readonly host: string;
  /** One after the other. What each leaves behind stays for the next. */
  readonly habits: readonly Habit[];
}

/** Its index holds 1,000 messages, and its disk 250 large ones. */
export const smallMachine: Machine = { memoryBytes: 64 * 1024, heapBytes: 128 * 1024, diskBytes: 2048 * 1024 };

/** The virtual host that only ordinary clients use. */
export const quietHost = 'blog';
/** The destinations of the ordinary clients in each host. */
export const ownNames = {
  all: '/queue/own.>',
  probe: '/queue/own.probe',
  work: '/queue/own.work',
  done: '/queue/own.done',
} as const;
