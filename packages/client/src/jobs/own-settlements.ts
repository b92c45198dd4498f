/** The ACKs and NACKs that handlers send themselves, alone or in their transactions (ADR 0062). */
import { RecordedRun } from './handler-run.ts';
import type { StompClientError } from '../connection/client-error.ts';
import type { TransactionStep } from '../transaction.ts';
import type { OwnSettlement } from './handler-run.ts';

/** Whether the step settles a job with a handle while its handler runs. */
export function isOwnSettlement(step: TransactionStep): boolean {
  return 'message' in step && step.message.jobRun instanceof RecordedRun && step.message.jobRun.isOpen;
}

/**
 * Commits the steps together with the records of the jobs that they settle. After a refusal it calls `settleAlone`,
 * because a full stream must not keep workers from draining their queue. Resolves to whether the jobs are settled.
 */
export async function settleWithRecords(
  steps: readonly TransactionStep[],
  commit: (steps: readonly TransactionStep[]) => Promise<void>,
  settleAlone: () => Promise<boolean>,
): Promise<boolean> {
  const settlements = steps.flatMap((step) =>
    'message' in step && isOwnSettlement(step)
      ? (step.message.jobRun as RecordedRun).beginSettlement(step.command)
      : [],
  );
  let outcome: Parameters<OwnSettlement['end']>[0] = 'unconfirmed';
  try {
    await commit([...settlements.map(({ frame }) => frame), ...steps]);
    outcome = 'recorded';
  } catch (error) {
    if ((error as StompClientError).code !== 'refused') throw error;
    if (await settleAlone()) outcome = 'settled-alone';
  } finally {
    for (const { end } of settlements) end(outcome);
  }
  return outcome !== 'unconfirmed';
}
