import type { Machine } from '../run.ts';

/**
 * A machine whose index holds 1,000 messages, and whose disk holds 250 large ones. Declarations and streams together
 * leave a virtual host a twentieth of the state's heap, which must hold one queue.
 */
export const smallMachine: Machine = { memoryBytes: 64 * 1024, heapBytes: 176 * 1024, diskBytes: 2048 * 1024 };

/** The virtual host that only ordinary clients use. */
export const quietHost = 'blog';
/** The destinations of the ordinary clients in each host. */
export const ownNames = {
  all: '/queue/own.>',
  probe: '/queue/own.probe',
  work: '/queue/own.work',
  done: '/queue/own.done',
} as const;
