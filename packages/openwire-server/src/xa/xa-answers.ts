// What a transaction manager is told. An answer follows from the branch's status, so a repeated request gets the same.
import type { BranchStatus } from '@lockstep/core';
import type { BranchParts } from '@lockstep/stomp-server';

import { JmsRefusal } from '../jms-refusal.ts';
import { xidPartBytesMax } from './xids.ts';

/** The results of PREPARE. */
export const xaVotes = { ok: 0, readOnly: 3 } as const;

/** The codes of `XAException`. */
const xaCodes = {
  XA_HEURRB: 6,
  XA_HEURCOM: 7,
  XA_RBROLLBACK: 100,
  XAER_NOTA: -4,
  XAER_INVAL: -5,
  XAER_PROTO: -6,
  XAER_RMFAIL: -7,
} as const;

/** The client throws it as an `XAException`, whose code it takes from the end of the text. */
export class XaRefusal extends JmsRefusal {
  constructor(code: keyof typeof xaCodes, text: string) {
    super('rolled-back', `${text} xaErrorCode:${xaCodes[code]}`);
  }
}

export const invalidXid: XaRefusal = new XaRefusal(
  'XAER_INVAL',
  `An XA branch needs a global id and a qualifier of at most ${xidPartBytesMax} bytes each.`,
);
export const unknownOperation: XaRefusal = new XaRefusal('XAER_INVAL', 'XA has no such operation.');
export const notPrepared: XaRefusal = new XaRefusal('XAER_PROTO', 'The XA branch has not been prepared.');
export const xidInUse: XaRefusal = new XaRefusal('XAER_PROTO', 'Another XA branch with this id is not finished.');
export const unknownBranch: XaRefusal = new XaRefusal(
  'XAER_NOTA',
  'This user has no unfinished XA branch with this id.',
);
export const ofOtherUser: XaRefusal = new XaRefusal(
  'XAER_RMFAIL',
  'Another user has prepared the XA branch. To let this user finish it, add one of its groups to the setting `xaRecovery.groups`.',
);

export const replayed: JmsRefusal = rollbackFor('The XA branch was open during a fail-over. Repeat it.');
export const notEnded: JmsRefusal = rollbackFor(
  'Another connection works in the XA branch, and has not ended that work. The manager must call `end` for each resource first.',
);
export const joinedLate: JmsRefusal = rollbackFor(
  'Another connection has joined the XA branch during its commit. Repeat the transaction.',
);
export const rolledBackByClient: JmsRefusal = rollbackFor(
  'The client has given the messages of the XA branch to its application again. Repeat the transaction.',
);
export const overlapsFailed: JmsRefusal = rollbackFor(
  'The consumer has messages of an earlier XA branch that has failed over another connection. Repeat the transaction.',
);
export const outcomeUnknown: JmsRefusal = new JmsRefusal(
  'outcome-unknown',
  'This node has skipped the outcome of an XA branch.',
);
const endedElsewhere = rollbackFor('The XA branch has been finished over another connection.');

function rollbackFor(text: string): JmsRefusal {
  return new JmsRefusal('rolled-back', text);
}

/** Returns why a branch goes on without this connection's part, or not at all. */
export function causeOfLoss({ failure }: BranchParts): JmsRefusal {
  return failure === undefined ? endedElsewhere : rollbackFor(failure);
}

const committedByOperator = new XaRefusal('XA_HEURCOM', 'An operator has committed the XA branch.');
const rolledBackByOperator = new XaRefusal('XA_HEURRB', 'An operator has rolled the XA branch back.');
const rolledBackBefore = new XaRefusal('XA_HEURRB', 'Another connection has rolled the XA branch back.');
const undecided = new XaRefusal('XAER_PROTO', 'The XA branch is prepared: commit it, or roll it back.');
const revived = new XaRefusal(
  'XAER_RMFAIL',
  'The broker has been restored or taken over since the XA branch was prepared, and may have lost its commit. An operator must decide it: see `lockstep xa`.',
);

/** The branch has had no effect, for that cause. */
export function asXaRollback({ message }: JmsRefusal): XaRefusal {
  return new XaRefusal('XA_RBROLLBACK', message);
}

/** The request has had no effect, and the manager should repeat it. */
export function asXaFailure({ message }: JmsRefusal): XaRefusal {
  return new XaRefusal('XAER_RMFAIL', message);
}

/** Whether a repeated PREPARE gets the vote `ok`. */
export function wasPrepared(status: BranchStatus): boolean {
  return status !== 'unknown' && status !== 'abandoned' && status !== 'rolledBack' && status !== 'joining';
}

export type XaDecision = 'commit' | 'rollBack' | 'forget';

/** By the status after the decision. Null is success; a status that is missing means that the branch is unknown. */
const answers: Readonly<Record<XaDecision, Partial<Record<BranchStatus, XaRefusal | null>>>> = {
  commit: {
    joining: notPrepared,
    committed: null,
    rolledBack: rolledBackBefore,
    committedByOperator,
    rolledBackByOperator,
  },
  rollBack: { rolledBack: null, abandoned: null, revived, committedByOperator, rolledBackByOperator },
  forget: { committed: null, rolledBack: null, prepared: undecided, revived: undecided },
};

export function answerTo(decision: XaDecision, status: BranchStatus): XaRefusal | null {
  const answer = answers[decision][status];
  return answer === undefined ? unknownBranch : answer;
}
