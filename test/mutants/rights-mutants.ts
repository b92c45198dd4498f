import type { Mutant } from './mutant.ts';

const sendPlan = 'stomp-server/build/src/session/send-plan.js';

/** The generator is imported when it runs, after the edits apply. */
const trial: NonNullable<Mutant['trial']> = {
  of: 'the laws',
  run: async (seed) => (await (await import('../simulation/laws/run-law-seed.ts')).runLawSeed({ seed })).violation,
};

/** Bugs that break the law of rights only where two features meet. */
export const rightsMutants: readonly Mutant[] = [
  {
    name: 'A::Q reaches the subscribers of Q from any sender',
    trial,
    edits: [{ file: sendPlan, from: "planUnqualified('write', destination)", to: '[]' }],
  },
  {
    name: 'a writer declares an existing queue',
    trial,
    edits: [{ file: sendPlan, from: "permitsAll('redefine') ? 'any'", to: "true ? 'any'" }],
  },
  {
    name: 'the stream of a topic needs no permission to create',
    trial,
    edits: [
      {
        file: 'security/build/src/decide-access.js',
        from: "this.#needs('create', origins)",
        to: "this.#needs('create', isDurableQueue(name) ? [] : origins)",
      },
    ],
  },
];
