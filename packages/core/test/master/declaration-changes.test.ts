import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { DeclarationChanges } from '../../src/master/declarations/declaration-changes.ts';
import { Reservations } from '../../src/master/limits/reservations.ts';
import { Proposer } from '../../src/master/proposer.ts';

t.test('changes are forgotten at the end of the turn in which they are applied', async (t) => {
  const state = { applied: 0, declarations: new Map(), queues: new Map() };
  let position = 0;
  const proposer = new Proposer({ propose: () => ++position as LogPosition }, 0, new Reservations());
  const settlements = { propose: () => null };
  const ports = { state, proposer, now: () => 0, scheduler: { wake() {} } };
  const changes = new DeclarationChanges(ports as never, settlements as never);
  for (const queue of ['/queue/a', '/queue/b', '/queue/a']) changes.declare({ kind: 'auto-delete', queue });
  state.applied = 2;
  changes.flush();
  t.same([changes.hasAny, changes.isInFlight('/queue/a')], [true, true]);
  state.applied = 3;
  changes.flush();
  t.notOk(changes.hasAny);
});
