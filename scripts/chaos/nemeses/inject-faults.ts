import { setTimeout as pause } from 'node:timers/promises';

import type { SimRandom } from '@lockstep/test/harness';

import { monotonicMs } from '../history.ts';
import type { History } from '../history.ts';
import type { System } from '../systems/system.ts';
import type { Nemesis } from './nemesis.ts';

/** Faults that end no process, so that another fault can occur at the same time. */
const lastingFaults: ReadonlySet<string> = new Set(['partition', 'isolate', 'slow', 'disk', 'clock']);
/** The permitted reasons for the end of a node: too little disk space, file descriptors or memory. */
const exhaustedResource = /EFBIG|disk or quota is full|EMFILE|out of memory/;

export interface FaultPlan<S extends System> {
  readonly seconds: number;
  readonly random: SimRandom;
  readonly nemeses: Readonly<Record<string, Nemesis<S>>>;
  readonly onFault?: (what: string) => void;
}

/** Injects one fault after the other, sometimes two at once. Each kind of fault occurs once before any kind is repeated. */
export async function injectFaults<S extends System>(system: S, plan: FaultPlan<S>, history: History): Promise<void> {
  const { random, nemeses, seconds, onFault } = plan;
  const draw = createFaultSelector(Object.keys(nemeses), random);
  const inject = async (kind: string, turn: number): Promise<void> => {
    const sinceMs = monotonicMs();
    // Each fault has its own random numbers, because two simultaneous faults draw them in an undefined order.
    const what = await nemeses[kind]!({ system, random: random.fork(`${turn} ${kind}`) });
    history.add({ type: 'fault', kind, what, sinceMs });
    onFault?.(what);
  };
  const endMs = monotonicMs() + seconds * 1000;
  for (let turn = 0; monotonicMs() < endMs; turn++) {
    await pause(500 + random.below(2500));
    // A node may end some time after its fault. The next one would then leave no majority.
    await reviveEnded(system, history);
    const kinds = draw(random.chance(0.5));
    await Promise.all(kinds.map(async (kind) => inject(kind, turn)));
    await reviveEnded(system, history);
    // Half of the faults occur before the broker has recovered from the previous one.
    if (random.chance(0.5)) await system.settled();
  }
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
    const second = wantsTwo && lastingFaults.has(first) ? left.findIndex((kind) => !lastingFaults.has(kind)) : -1;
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
export async function reviveEnded(system: System, history: History): Promise<void> {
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
