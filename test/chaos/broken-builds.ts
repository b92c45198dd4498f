import type { SourceEdit } from '../harness/index.ts';

import type { Verdict } from '../history/verdict.ts';

export interface BrokenBuild {
  readonly edits: readonly SourceEdit[];
  /** The faults that reveal the bug, unless the user selects others. */
  readonly nemeses: readonly string[];
  /** The rule that it breaks. */
  readonly breaks: keyof Verdict;
  /** Only JMS clients meet the bug. */
  readonly needsJms?: boolean;
}

export const brokenBuildNames = [
  'acknowledges-before-sync',
  'forgets-duplicates',
  'dispatches-as-stale-master',
  'forwards-and-forgets',
  'counts-one-reason',
  'waits-for-the-lease',
  'stores-repeated-jms-sends',
  'reports-a-false-rollback',
  'repeats-wire-ids',
  'prepares-replayed-branches',
  'forgets-lost-parts',
] as const;
export type BrokenBuildName = (typeof brokenBuildNames)[number];

/** An XA branch goes on without a part whose connection has ended. */
const forgetLostParts = {
  file: 'state/branches/branch-commands.ts',
  from: 'this.#fail(list, cause);',
  to: "if (list.goal !== 'work' && list.sessions.size > 1) list.unprepared.delete(session);",
};

/** Deliberately broken builds. The checker must detect each of them, or a run without violations proves nothing. */
export const brokenBuilds: Readonly<Record<BrokenBuildName, BrokenBuild>> = {
  'acknowledges-before-sync': {
    edits: [
      {
        file: 'driver/storage/group-writer.ts',
        from: "isSynced = this.#options.fsync === 'always'",
        to: 'isSynced = false',
      },
    ],
    nemeses: ['power'],
    breaks: 'lost',
  },
  'forgets-duplicates': {
    edits: [
      {
        file: 'core/src/state/messages/duplicate-ids.ts',
        from: 'const isNew = !this',
        to: 'const isNew = true || !this',
      },
    ],
    // The bug needs no fault, because the producers of the workload lose their connections anyway.
    nemeses: [],
    breaks: 'doubled',
  },
  'dispatches-as-stale-master': {
    edits: [
      {
        file: 'raft-log/src/node/raft-node.ts',
        from: 'leadership.ownTermCommitted && leadership.hasQuorumForRecentRound',
        to: 'leadership.ownTermCommitted',
      },
      {
        file: 'raft-log/src/node/peers.ts',
        from: 'this.hasQuorumWithinElectionTimeout = ',
        to: 'this.hasQuorumWithinElectionTimeout = true || ',
      },
      // Otherwise the successor marks everything that the old master can have dispatched.
      {
        file: 'core/src/master/dispatch/queue-dispatch.ts',
        from: 'awaited.hasRegistration(queue.name)',
        to: 'false',
      },
    ],
    nemeses: ['isolate'],
    breaks: 'unmarkedRepeats',
  },
  'forwards-and-forgets': {
    edits: [
      {
        file: 'core/src/master/topics/topic-distribution.ts',
        from: 'if (this.#isNodeAbsentOrLate())',
        to: 'if (false)',
      },
      {
        file: 'core/src/master/topics/topic-distribution.ts',
        from: 'number = Math.min(number, connection.confirmed);',
        to: ';',
      },
    ],
    nemeses: ['partition', 'isolate', 'transfer'],
    breaks: 'missed',
  },
  'counts-one-reason': {
    edits: [
      {
        file: 'core/src/state/queues/queue-accounts.ts',
        from: 'left[reason]++ === 0',
        to: 'left.acknowledged++ === 0',
      },
    ],
    nemeses: [],
    breaks: 'miscounted',
  },
  'waits-for-the-lease': {
    edits: [
      {
        file: 'core/src/master/nodes/waiting-queues.ts',
        from: 'this.#awaited.areSilent = true;',
        to: 'return;',
      },
    ],
    nemeses: ['silence'],
    breaks: 'idleWorkers',
  },
  'stores-repeated-jms-sends': {
    edits: [
      { file: 'messages/to-stomp-message.ts', from: 'mayBeRepeated = isFaultTolerant', to: 'mayBeRepeated = false' },
    ],
    // The JMS clients drop their connections anyway.
    nemeses: [],
    breaks: 'storedTwice',
    needsJms: true,
  },
  'reports-a-false-rollback': {
    edits: [
      {
        file: 'session/jms-transactions.ts',
        from: 'client.answer(command, refusal),',
        to: 'client.answer(command, this.#lastName === 3 ? acksMayBeLost : refusal),',
      },
    ],
    nemeses: [],
    breaks: 'phantoms',
    needsJms: true,
  },
  'forgets-lost-parts': { edits: [forgetLostParts], nemeses: [], breaks: 'halfTransactions', needsJms: true },
  'prepares-replayed-branches': {
    edits: [
      forgetLostParts,
      {
        file: 'xa/open-branches.ts',
        from: 'const obstacle = transaction.findObstacle();',
        to: 'if (transaction.acknowledged.size === 0) return null; const obstacle = transaction.findObstacle();',
      },
    ],
    nemeses: [],
    breaks: 'halfTransactions',
    needsJms: true,
  },
  'repeats-wire-ids': {
    edits: [
      { file: 'messages/message-ids.ts', from: 'connectionId: `ID:${session}`', to: "connectionId: 'ID:broker'" },
      {
        file: 'messages/message-ids.ts',
        from: 'return pair ?? this.#uniqueId(text, brokerSequence);',
        to: 'return { ...this.#uniqueId(text, brokerSequence), producerSequence: Number(messageId) || brokerSequence };',
      },
      { file: 'session/jms-consumers.ts', from: 'consumer.adopt(ackId, deliveryCount)', to: 'false' },
    ],
    nemeses: ['cut-off'],
    breaks: 'deadLetters',
    needsJms: true,
  },
};
