import type { Mutant } from './mutant.ts';

const file = 'security/build/src/decide-access.js';

/** The generator is imported when it runs, after the edits apply. */
const trial: NonNullable<Mutant['trial']> = {
  of: 'the laws',
  run: async (seed) => (await (await import('../simulation/laws/run-law-seed.ts')).runLawSeed({ seed })).violation,
};

/** Bugs that break the law of rights. Many seeds detect them, because each new header or key changes all runs. */
export const rightsMutants: readonly Mutant[] = [
  {
    name: 'a subscriber needs no rights',
    trial,
    edits: [{ file, from: "this.#needs('read', [name, ...sources])", to: 'null' }],
  },
  {
    name: 'a sender needs no rights',
    trial,
    edits: [
      { file, from: 'return this.#needs(action, address &&', to: 'return null && this.#needs(action, address &&' },
    ],
  },
];
