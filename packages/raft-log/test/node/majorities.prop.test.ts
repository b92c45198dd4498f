import type { NodeId } from '@lockstep/kernel';
import { fc } from '@lockstep/testkit';
import t from 'tap';
import { configurationOf } from '../../src/node/index.ts';
import { Majorities } from '../../src/node/configuration.ts';

const ids = 'abcdefg'.split('') as NodeId[];
const voters = fc.subarray(ids, { minLength: 1 });
const values = fc.array(fc.nat(9), { minLength: ids.length, maxLength: ids.length });

function majorities(incoming: readonly NodeId[], outgoing: readonly NodeId[]): Majorities {
  return new Majorities({ ...configurationOf(incoming), votersOutgoing: outgoing });
}

t.test('two majorities of a configuration always have a member in common', async () => {
  const sides = fc.array(fc.constantFrom('left', 'right', 'both', 'none'), { minLength: 7, maxLength: 7 });
  await fc.assert(
    fc.property(voters, fc.option(voters, { nil: [] }), sides, (incoming, outgoing, side) => {
      const decides = (name: string): boolean =>
        majorities(incoming, outgoing).agree((id) => ['both', name].includes(side[ids.indexOf(id)]!));
      return !decides('left') || !decides('right') || side.includes('both');
    }),
  );
});

t.test('a majority of a joint configuration is a majority of both the new and the old voters', async () => {
  await fc.assert(
    fc.property(voters, voters, fc.subarray(ids), (incoming, outgoing, yes) => {
      const test = (id: NodeId): boolean => yes.includes(id);
      const each = majorities(incoming, []).agree(test) && majorities(outgoing, []).agree(test);
      return majorities(incoming, outgoing).agree(test) === each;
    }),
  );
});

t.test('Majorities.reached returns the highest value that a majority has reached', async () => {
  await fc.assert(
    fc.property(voters, fc.option(voters, { nil: [] }), values, (incoming, outgoing, held) => {
      const valueOf = (id: NodeId): number => held[ids.indexOf(id)]!;
      const all = majorities(incoming, outgoing);
      const reached = all.reached(valueOf);
      return all.agree((id) => valueOf(id) >= reached) && !all.agree((id) => valueOf(id) > reached);
    }),
  );
});

t.test('a configuration without voters has no majority', (t) => {
  t.notOk(majorities([], []).agree(() => true));
  t.equal(
    majorities([], []).reached(() => 5),
    0,
  );
  t.end();
});
