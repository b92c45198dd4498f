import type { DriverContext } from '../context.ts';
import type { RecordDamage } from '../storage-types.ts';
import { entryPayload } from '../storage/index.ts';
import type { RecordFetcher } from './record-fetcher.ts';
import { describeDamage, missingRecord } from './repairs.ts';

/**
 * `gone`: the state machine has released the record. `lost`: it is live, but neither this disk nor any reachable member
 * has an intact copy.
 */
export type PayloadRead = Uint8Array | 'gone' | 'lost';

/** A record that is still damaged after this many repairs and reads is lost. */
const attemptsMax = 3;

/** See `ReplicatedLog.payload`. */
export function payloadInMemory({ raft, storage }: DriverContext, position: number): Uint8Array | null {
  const entry = raft?.entryInMemory(position) ?? storage.reader.cached(position);
  return entry === null ? null : entryPayload(entry);
}

/** See `ReplicatedLog.readPayloads`. */
export async function readPayloads(
  context: DriverContext,
  fetcher: Pick<RecordFetcher, 'repair'>,
  positions: readonly number[],
): Promise<readonly PayloadRead[]> {
  const found: (PayloadRead | null)[] = positions.map((position) => payloadInMemory(context, position));
  try {
    for (let attempt = 1; ; attempt++) {
      const unread = positions.flatMap((_, i) => (found[i] === null ? [i] : []));
      if (unread.length === 0) return found as PayloadRead[];
      const records = await context.storage.reader.read(unread.map((i) => positions[i]!));
      const damages = new Map<number, RecordDamage>();
      for (const [at, i] of unread.entries()) {
        const record = records[at]!;
        if (record !== 'missing' && 'record' in record) found[i] = entryPayload(record);
        else if (!context.live.has(positions[i]!)) found[i] = 'gone';
        else damages.set(i, record === 'missing' ? missingRecord(positions[i]!) : record);
      }
      if (attempt === attemptsMax) {
        for (const damage of damages.values())
          context.log.error(`${describeDamage(damage)}; every fetched copy is damaged too`);
        return found.map((read) => read ?? 'lost');
      }
      if (damages.size === 0) continue;
      const outcomes = await fetcher.repair([...damages.values()]);
      for (const [at, i] of [...damages.keys()].entries()) if (outcomes[at] !== 'repaired') found[i] = outcomes[at]!;
    }
  } catch (error) {
    context.fail(error);
    // The process ends, so this promise stays pending.
    return new Promise(() => {});
  }
}
