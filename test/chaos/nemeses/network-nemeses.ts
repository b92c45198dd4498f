import type { SimRandom } from '../../harness/index.ts';

import type { LockstepSystem } from '../systems/cluster.ts';
import { pauseBetween, pickNode } from './nemesis.ts';
import type { Arena, Nemesis } from './nemesis.ts';

type Shape = 'whole' | 'unheard' | 'deaf' | 'bridge' | 'flapping';
const shapes: readonly Shape[] = ['whole', 'unheard', 'deaf', 'bridge', 'flapping'];

async function partition({ system, random }: Arena<LockstepSystem>, victim: string, shape: Shape): Promise<void> {
  const wires = system.cluster.wires!;
  const others = system.nodes.map(({ id }) => id).filter((id) => id !== victim);
  // In the shape `bridge`, one other node still reaches both sides.
  const severed = shape === 'bridge' ? others.slice(1) : others;
  const cut = (): void => {
    for (const other of severed) {
      if (shape !== 'deaf') wires.cut(victim, other);
      if (shape !== 'unheard') wires.cut(other, victim);
    }
  };
  if (shape !== 'flapping') {
    cut();
    await pauseBetween(random, 500, random.chance(0.3) ? 14_000 : 5000);
  } else {
    for (let i = 0; i < 6; i++) {
      cut();
      await pauseBetween(random, 50, 900);
      wires.healAll();
      await pauseBetween(random, 50, 500);
    }
  }
  wires.healAll();
}

/** TCP's shortest time-out on Linux, after which it repeats a packet. */
const retransmissionMs = 200;

function slowPace(random: SimRandom): number {
  return 20_000 + random.below(200_000);
}

/** What can happen between Lockstep's nodes. */
export const networkNemeses: Readonly<Record<string, Nemesis<LockstepSystem>>> = {
  partition: async (arena) => {
    const { id } = await pickNode(arena);
    const shape = arena.random.pick(shapes);
    await partition(arena, id, shape);
    return `partition (${shape}) of ${id}`;
  },
  isolate: async ({ system, random }) => {
    const { cluster } = system;
    const victim = await cluster.master();
    for (const { id } of system.nodes) {
      if (id === victim.id) continue;
      cluster.wires!.cut(victim.id, id);
      cluster.wires!.cut(id, victim.id);
    }
    await cluster.master(victim);
    // Longer than a lease. After the lease, the new master dispatches the messages that the old master's clients held.
    await pauseBetween(random, 11_000, 16_000);
    cluster.wires!.healAll();
    return `isolation of the master ${victim.id}`;
  },
  slow: async (arena) => {
    const { system, random } = arena;
    const { id } = await pickNode(arena);
    const pace = slowPace(random);
    const delayMs = random.below(200);
    const loss = random.below(10) / 100;
    const delay = (): number => delayMs + (random.chance(loss) ? retransmissionMs : 0);
    for (const other of system.nodes) {
      if (other.id === id) continue;
      for (const [from, to] of [
        [id, other.id],
        [other.id, id],
      ] as const)
        system.cluster.wires!.slow(from, to, pace, delay);
    }
    await pauseBetween(random, 2000, 8000);
    system.cluster.wires!.healAll();
    return `slow network of ${id}: ${Math.round(pace / 1000)} kB/s, ${delayMs} ms, ${Math.round(loss * 100)} % lost`;
  },
};
