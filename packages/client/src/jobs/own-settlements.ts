/**
 * When a handler sends an ACK or NACK itself, the client adds the job's record to it (ADR 0062). After a refusal, the
 * ACK or NACK is sent again without the record, because a full stream must not keep workers from draining their queue.
 */
import { messageFrame } from '../outgoing-message.ts';
import { RecordedRun } from './handler-run.ts';
import type { StompClientError } from '../connection/client-error.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { MessageStream } from '../message-stream.ts';
import type { TransactionStep } from '../transaction.ts';
import type { OwnSettlement } from './handler-run.ts';

/** Null unless the message is a job with a handle, whose handler runs and has not settled it. */
export function findOpenRun({ jobRun, isSettled }: IncomingMessage): RecordedRun | null {
  return jobRun instanceof RecordedRun && !isSettled && jobRun.isOpen ? jobRun : null;
}

/** Adds the handler's `ack` or `nack` to the worker's batch of this turn. Resolves like `ack`. */
export async function settleInBatch(
  run: RecordedRun,
  command: 'ACK' | 'NACK',
  settleAlone: () => Promise<boolean>,
): Promise<boolean> {
  const { job, states } = run;
  const settlement = run.beginSettlement(command);
  (job.source as MessageStream).dropCopiesOf(job);
  const { settlements, stored } = states.attempts.add(settlement.record);
  settlements.push((transaction) => (command === 'ACK' ? transaction.ack(job) : transaction.nack(job, job.rejection)));
  try {
    return await complete([settlement], stored, settleAlone);
  } catch (error) {
    if ((error as StompClientError).code === 'refused') throw error;
    return false;
  } finally {
    job.isInTransaction = false;
  }
}

/** Commits a program's transaction together with the records of the jobs that it settles. */
export async function commitWithRecords(
  steps: readonly TransactionStep[],
  commit: (steps: readonly TransactionStep[]) => Promise<void>,
): Promise<void> {
  const settlements: OwnSettlement[] = [];
  const records: TransactionStep[] = [];
  for (const step of steps) {
    const run = 'message' in step ? findOpenRun(step.message) : null;
    if (run === null) continue;
    const settlement = run.beginSettlement(step.command as 'ACK' | 'NACK');
    // The job's progress records must reach the stream before the record of its settlement.
    run.states.attempts.flush();
    const { name, headers, client } = run.states.stream;
    settlements.push(settlement);
    records.push(messageFrame(name, `[${settlement.record}]`, { headers, duplicateId: null }, '', client.broker));
  }
  if (settlements.length === 0) return commit(steps);
  await complete(settlements, commit([...records, ...steps]), () => commit(steps).then(() => true));
}

/** Resolves to whether the jobs are settled. */
async function complete(
  settlements: readonly OwnSettlement[],
  committed: Promise<void>,
  settleAlone: () => Promise<boolean>,
): Promise<boolean> {
  let outcome: Parameters<OwnSettlement['end']>[0] = 'unconfirmed';
  try {
    await committed;
    outcome = 'recorded';
  } catch (error) {
    if ((error as StompClientError).code !== 'refused') throw error;
    if (await settleAlone()) outcome = 'settled-alone';
  } finally {
    for (const { end } of settlements) end(outcome);
  }
  return outcome !== 'unconfirmed';
}
