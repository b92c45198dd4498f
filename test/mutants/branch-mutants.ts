import type { Mutant, SourceEdit } from './mutant.ts';

const commands = 'core/src/state/branches/branch-commands.ts';

/** `faults`: the faults that reveal the bug. Default: all. */
function broken(name: string, edit: SourceEdit, faults?: readonly string[]): Mutant {
  const mutation = { features: ['branches' as const], ...(faults && { faults }) };
  return { name, mutation: () => mutation, edits: [edit] };
}

/** Bugs in two-phase commit. This module must not load the edited code. */
export const branchMutants: readonly Mutant[] = [
  broken(
    'XA: a new master delivers the messages that a branch holds',
    { file: 'core/src/master/master-parts.ts', from: 'markHeldMessages(context);', to: '' },
    ['transfer'],
  ),
  broken(
    'XA: a new master gives a message that is handed back to another consumer',
    {
      file: 'core/src/master/nodes/sequence-proposals.ts',
      from: 'consumer.dispatch.inFlight.assignSettlement(consumer, position);',
      to: ';',
    },
    ['transfer'],
  ),
  broken('XA: a commit returns the acknowledged messages', {
    file: commands,
    from: "#settleHeld(branch, 'ack')",
    to: "#settleHeld(branch, 'requeue')",
  }),
  broken('XA: a rollback sends the messages', {
    file: commands,
    from: 'this.#settleHeld(branch, outcome);',
    to: `this.#settleHeld(branch, outcome);
      this.#branches.sending.add(branch);
      return this.#state.onRareChange?.();`,
  }),
  broken('XA: a branch is prepared without a part that is lost', {
    file: commands,
    from: 'this.#branches.parts.failures.set(branchKeyOf(list), cause);',
    to: 'if (list.goal === "work") return;',
  }),
  broken('XA: the first part prepares the whole branch', {
    file: commands,
    from: 'if (list.unprepared.size > 0) return;',
    to: '',
  }),
  broken('XA: a snapshot lacks the outcomes of branches', {
    file: 'core/src/snapshot/branches.ts',
    from: 'this.#branches.outcomes.set(input.text(), readStatus(input));',
    to: 'input.text(); readStatus(input);',
  }),
];
