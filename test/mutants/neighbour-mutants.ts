import type { Mutant } from './mutant.ts';

const consumer = 'core/src/master/dispatch/consumer.ts';
const linkForwarder = 'federation/src/topics/link-forwarder.ts';

/** The trial is imported when it runs, after the edits apply. */
const trial: NonNullable<Mutant['trial']> = {
  of: 'a team with a fault',
  run: async (seed) => (await (await import('../simulation/neighbours/run-pair.ts')).runPair({ seed })).violation,
};

/** Bugs that make the neighbours of a fault pay for it. This module must not load the edited code. */
export const neighbourMutants: readonly Mutant[] = [
  {
    name: 'a job runs alone after one lost connection',
    edits: [{ file: consumer, from: 'return count + 1 >= attempts', to: 'return true' }],
    trial,
  },
  {
    name: 'a job runs beside others in its last attempt after a lost connection',
    edits: [{ file: consumer, from: 'return count + 1 >= attempts', to: 'return false' }],
    trial,
  },
  {
    name: 'explain does not name the job that runs alone',
    edits: [
      {
        file: 'node/src/explain/message-reasons.ts',
        from: 'return workers.slice(0, aloneMax)',
        to: 'return workers.slice(0, 0)',
      },
    ],
    trial,
  },
  // The workers keep their pace, and all replies arrive after the fault. Only the replies' lost places show this bug.
  {
    name: 'replies wait while their forward queue has a backlog',
    edits: [
      { file: linkForwarder, from: 'import { assert }', to: 'import { assert, isNamedTopic }' },
      {
        file: linkForwarder,
        from: '#judge(queue: ForwardQueue, message: WaitingForward): Verdict {',
        to: `#judge(queue, message) {
          const hasBacklog = this.#cursors.get(queue.name).rotation !== null;
          if (hasBacklog && !isNamedTopic(message.destination)) return 'wait';`,
      },
    ],
    trial,
  },
];
