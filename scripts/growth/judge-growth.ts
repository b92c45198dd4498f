import type { Growth } from './grow.ts';
import type { Thing } from './things.ts';

const mebibyte = 1024 * 1024;
/** The noise in the measured memory: compiled code, and the tables of maps, which grow by doubling. */
const memoryNoiseBytes = 2 * mebibyte;
/** The cache of names, and the newest entries of the journal. */
const cachesBytes = 12 * mebibyte;
const idleNoisePercent = 0.25;
const timeNoiseMs = 200;

/** The memory for one more thing, as measured and according to the account. */
export function bytesForOne([, usual, tenfold]: Growth): { readonly memory: number; readonly account: number } {
  const more = tenfold.count - usual.count;
  return {
    memory: (tenfold.memoryBytes - usual.memoryBytes) / more,
    account: (tenfold.accountBytes - usual.accountBytes) / more,
  };
}

/** Returns a sentence for each cost that grows faster with the number of things than it may. */
export function judgeGrowth(thing: Thing, growth: Growth): readonly string[] {
  const [empty, usual, tenfold] = growth;
  const findings: string[] = [];
  const limit = (what: string, unit: string, from: number, to: number, max: number): void => {
    if (!(to <= max)) findings.push(`${what} grows from ${from.toFixed(2)} to ${to.toFixed(2)} ${unit}`);
  };
  const [few, many] = [usual.memoryBytes - empty.memoryBytes, tenfold.memoryBytes - empty.memoryBytes];
  const bytesMax = thing.lasts === 'gone' ? few + cachesBytes : 15 * Math.max(0, few) + memoryNoiseBytes;
  limit('the memory', 'MiB', few / mebibyte, many / mebibyte, bytesMax / mebibyte);
  // A thing that merely exists must cause no work.
  const { idlePercent, referenceIdlePercent } = tenfold;
  limit('the idle CPU time', '%', referenceIdlePercent, idlePercent, 1.25 * referenceIdlePercent + idleNoisePercent);
  limit('a restart', 'ms', usual.restartMs, tenfold.restartMs, 10 * usual.restartMs);
  limit('a reload', 'ms', usual.reloadMs, tenfold.reloadMs, 15 * usual.reloadMs + timeNoiseMs);
  const factor = thing.fansOut === undefined ? 2 : 15;
  limit('one more', 'ms', usual.oneMoreMs, tenfold.oneMoreMs, factor * usual.oneMoreMs);
  if (thing.limitedBy !== undefined || thing.lasts === 'gone') return findings;
  const { memory, account } = bytesForOne(growth);
  if (!(memory <= 2 * account && account - (thing.reservedBytes ?? 0) <= 2 * memory))
    findings.push(`each takes ${memory.toFixed(0)} bytes, and the account has ${account.toFixed(0)}`);
  return findings;
}
