import { wholeHostName } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';
import type { OperatorServices } from '@lockstep/node';
import type { SecuritySettings } from '@lockstep/security';
import { queuePages } from './queue-pages.ts';

type Services = Pick<OperatorServices, 'queueAdmin' | 'jobs' | 'clients'>;

/** Clients of a removed host can still send while the nodes close their connections. */
const closingChecksMax = 20;
const closingCheckMs = 100;
const roundsMax = 10;

export function findRemovedHosts(before: SecuritySettings, after: SecuritySettings): readonly string[] {
  const kept = new Set(after.virtualHosts?.map(({ name }) => name));
  return (before.virtualHosts ?? []).map(({ name }) => name).filter((name) => !kept.has(name));
}

/** Counts the messages and jobs of a virtual host. */
export async function countMessages({ queueAdmin, jobs }: Services, host: string): Promise<number> {
  let messages = (await jobs.list(host)).length;
  for await (const page of queuePages(queueAdmin, { hosts: [host] })) for (const { depth } of page) messages += depth;
  return messages;
}

/** Deletes all that the log holds of a removed host. False: some of it remains. */
export async function deleteContents(
  { queueAdmin, jobs, clients }: Services,
  clock: Clock,
  host: string,
): Promise<boolean> {
  for (let i = 0; i < closingChecksMax && (await clients.all('connections', '', [host])).items.length > 0; i++)
    await new Promise<void>((resolve) => void clock.setTimer(closingCheckMs, resolve));
  for (let round = 0; round < roundsMax; round++) {
    // It is committed behind the messages in flight, so the lists below include them.
    const { done } = await queueAdmin.carryOut({ type: 'delete', queue: wholeHostName(host), forced: true });
    if (!done) return false;
    const scheduled = await jobs.list(host);
    for (const { id } of scheduled) await jobs.remove(id, host);
    const queues: string[] = [];
    for await (const page of queuePages(queueAdmin, { hosts: [host] }))
      for (const { name, depth, paused, topic } of page) if (depth > 0 || paused || topic !== null) queues.push(name);
    // The counts of empty queues would show their names to a later host.
    if (round === 0)
      queues.push(...((await queueAdmin.localAccounts(Infinity, [host]))?.queues ?? []).map(({ name }) => name));
    if (scheduled.length + queues.length === 0) return true;
    for (const queue of new Set(queues)) await queueAdmin.carryOut({ type: 'delete', queue, forced: true });
  }
  return false;
}
