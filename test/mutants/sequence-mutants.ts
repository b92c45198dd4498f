import type { Mutant, SourceEdit } from './mutant.ts';

const core = 'core/src';
const proposals = `${core}/master/nodes/sequence-proposals.ts`;
const attachments = `${core}/master/nodes/attachments.ts`;
const sequenceCommands = `${core}/state/nodes/sequence-commands.ts`;
const queueDispatch = `${core}/master/dispatch/queue-dispatch.ts`;
const inFlight = `${core}/master/dispatch/in-flight-messages.ts`;

/** Brokers over one log, without disks and Raft. The trial is imported when it runs, after the edits apply. */
export const trial: NonNullable<Mutant['trial']> = {
  of: 'brokers over one log',
  run: async (seed) => {
    const violation = (await import('@lockstep/core/trials')).findViolation(seed, {});
    return violation === null ? null : { invariant: violation, detail: '' };
  },
};

const omitsCommand: SourceEdit = {
  file: `${core}/edge/nodes/master-attachment.ts`,
  from: 'this.#completedNumber() + 1',
  to: 'this.#completedNumber() + 2',
};

/** Removes the master's checks of the numbers. */
const withoutNumberChecks: readonly SourceEdit[] = [
  {
    file: proposals,
    from: '!areNext(attachedNode, commands, commandType.enqueue, commandType.temporary)',
    to: 'false',
  },
  { file: proposals, from: 'if (number !== attachedNode.number + 1)', to: 'if (false)' },
  { file: proposals, from: 'if (number > attachedNode.number + 1)', to: 'if (false)' },
];

/** Bugs that break a rule for proposal sequences or unacknowledged messages. This module must not load the edited code. */
export const sequenceMutants: readonly Mutant[] = [
  {
    name: 'an epoch is reused after a crash',
    edits: [
      {
        file: sequenceCommands,
        from: 'if (old?.run === run)',
        to: 'if (old !== undefined) { old.run = run; listener?.opened(node, run, old.epoch); } if (old !== undefined)',
      },
    ],
  },
  {
    name: 'a gap in the numbers of a proposal sequence is accepted',
    edits: [
      ...withoutNumberChecks,
      omitsCommand,
      { file: sequenceCommands, from: 'number !== sequence.number + 1', to: 'number <= sequence.number' },
    ],
  },
  {
    name: 'an applied command is sent and accepted again',
    mutation: () => ({ faults: ['kill', 'transfer', 'slowLinks', 'breakConnections'] }),
    edits: [
      ...withoutNumberChecks,
      { file: proposals, from: 'Math.min(count, Math.max(0, attachedNode.number + 1 - number))', to: '0' },
      { file: sequenceCommands, from: 'number !== sequence.number + 1', to: 'false' },
    ],
  },
  {
    name: 'an attachment omits messages that were acknowledged above the applied position',
    trial,
    edits: [
      {
        file: `${core}/edge/queues/queue-subscription.ts`,
        from: 'positions, counts } of this.outstanding)',
        to: 'positions, counts } of [])',
      },
    ],
  },
  {
    name: 'a queue starts before all nodes that may hold its messages have attached',
    edits: [{ file: queueDispatch, from: 'awaited.hasRegistration(queue.name)', to: 'false' }],
  },
  {
    name: 'a lease is ignored',
    edits: [{ file: 'node/src/master/node-leases.ts', from: 'silentMs >= leaseMs', to: 'true' }],
  },
  {
    name: 'an acknowledgement of the previous consumer is dropped',
    trial,
    edits: [{ file: inFlight, from: 'if (mayBeHeld)', to: 'if (true)' }],
  },
  {
    name: 'an acknowledgement of the previous consumer settles a message that another one holds',
    trial,
    edits: [
      { file: inFlight, from: 'if (mayBeHeld)', to: 'if (false)' },
      {
        file: inFlight,
        from: 'this.#add(list.found, null);',
        to: 'if (list.holder === 0) this.#add(list.found, null);',
      },
    ],
  },
  { name: 'a node does not send all unapplied commands again', trial, edits: [omitsCommand] },
  {
    name: 'a node keeps the messages that it reports after its lease has expired',
    trial,
    edits: [{ file: attachments, from: 'sequence.leaseExpiredAt > message.attachedAt', to: 'false' }],
  },
  {
    name: 'later messages of a session are accepted after a refused one',
    trial,
    edits: [{ file: proposals, from: 'attachedNode.isRefused(session) || newlyRefused.has(session)', to: 'false' }],
  },
];
