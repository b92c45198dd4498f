import { setTimeout as pause } from 'node:timers/promises';

import type { SimRandom } from '../../harness/index.ts';

import { monotonicMs } from '../timed-history.ts';
import type { Run } from '../run.ts';
import type { System } from '../systems/system.ts';
import type { Nemesis } from './nemesis.ts';

/** Faults that end no process, so that another fault can occur at the same time. */
const lastingFaults: ReadonlySet<string> = new Set(['partition', 'isolate', 'slow', 'disk', 'clock', 'pause']);
/** The rule for a silent node needs all other nodes to be healthy, so no other fault occurs at the same time. */
const soleFault = 'silence';
/** The permitted reasons for the end of a node: too little disk space, file descriptors or memory. */
const exhaustedResource = /EFBIG|disk or quota is full|EMFILE|out of memory/;

const receiptsBetween = 100;

export interface FaultPlan<S extends System> {
  /** Null: each kind of fault occurs once, as soon as clients get receipts again. */
  readonly seconds: number | null;
  readonly random: SimRandom;
  readonly nemeses: Readonly<Record<string, Nemesis<S>>>;
  /** A kind of fault that occurs before the random ones. */
  readonly first?: string | undefined;
}

/** Injects one fault after the other, sometimes two at once. Each kind of fault occurs once before any kind is repeated. */
export async function injectFaults<S extends System>(system: S, plan: FaultPlan<S>, run: Run): Promise<void> {
  const { random, nemeses, seconds, first } = plan;
  const draw = createFaultSelector(Object.keys(nemeses), random);
  const unused = new Set(Object.keys(nemeses));
  const inject = async (kind: string, turn: number): Promise<void> => {
    unused.delete(kind);
    // Each fault has its own random numbers, because two simultaneous faults draw them in an undefined order.
    await run.record(kind, async () => nemeses[kind]!({ system, run, random: random.fork(`${turn} ${kind}`) }));
  };
  const endMs = monotonicMs() + (seconds ?? 0) * 1000;
  for (let turn = 0; seconds === null ? unused.size > 0 : monotonicMs() < endMs; turn++) {
    await (seconds === null ? run.progress(receiptsBetween) : pause(500 + random.below(2500)));
    // A node may end some time after its fault. If it stayed down, the next fault would leave no majority.
    await reviveEnded(system, run);
    const kinds = turn === 0 && first !== undefined ? [first] : draw(random.chance(0.5));
    run.clients.send(1);
    await Promise.all(kinds.map(async (kind) => inject(kind, turn)));
    await reviveEnded(system, run);
    // Half of the faults occur before the broker has recovered from the previous one.
    if (random.chance(0.5)) await system.settled();
  }
  await reviveEnded(system, run);
  // The last fault may have struck a node that is still ending.
  await system.settled();
  await reviveEnded(system, run);
}

/** Returns a function that selects the next kind of fault, or two kinds that can occur at the same time. */
export function createFaultSelector(
  all: readonly string[],
  random: SimRandom,
): (wantsTwo: boolean) => readonly string[] {
  let left: string[] = [];
  return (wantsTwo) => {
    if (left.length === 0) left = shuffled(all, random);
    const first = left.shift();
    if (first === undefined) return [];
    const canJoin = (kind: string): boolean => !lastingFaults.has(kind) && kind !== soleFault;
    const second = wantsTwo && lastingFaults.has(first) ? left.findIndex(canJoin) : -1;
    return second === -1 ? [first] : [first, ...left.splice(second, 1)];
  };
}

function shuffled(all: readonly string[], random: SimRandom): string[] {
  return all
    .map((kind) => ({ kind, place: random.fraction() }))
    .toSorted((a, b) => a.place - b.place)
    .map(({ kind }) => kind);
}

/** Restarts nodes that have ended by themselves. */
async function reviveEnded(system: System, { history }: Run): Promise<void> {
  for (const node of system.nodes) {
    if (node.isUp()) continue;
    const words = node.lastWords();
    if (!exhaustedResource.test(words)) {
      const last = words.trimEnd().split('\n').at(-1);
      history.add({ type: 'unavailable', reason: `${node.id} ended by itself: ${last}` });
    }
    await node.start();
  }
}
