import type { AdvisoryEvent } from '@lockstep/core';
import type { LogFields } from '@lockstep/kernel';
import type { AuditEvent } from '@lockstep/security';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { AuditTrail } from '../../src/logging/audit-trail.ts';

const purge = { action: 'purge', user: 'ann', address: 'h:1', subject: '/queue/a', result: 'done' } as const;

t.test('each action gets a log line and an advisory, but repeated refusals are folded', async (t) => {
  const world = new SimWorld(1);
  const lines: LogFields[] = [];
  const events: AdvisoryEvent[] = [];
  const trail = new AuditTrail({
    node: 'a',
    clock: world.host('h').start().clock,
    write: (fields) => lines.push(fields),
    publish: (event) => events.push(event),
  });
  for (let i = 0; i < 20; i++) trail.record({ ...purge, messages: i, reason: undefined });
  t.equal(lines.length, 20, 'successful actions are not folded');
  t.strictSame(lines[7], { ...purge, messages: 7 });
  const refused: AuditEvent = {
    ...purge,
    action: 'login',
    subject: 'stomp',
    result: 'refused',
    reason: 'no such user',
  };
  for (let i = 0; i < 100; i++) trail.record({ ...refused, user: `user-${i}` });
  await world.simulation.runUntil(world.simulation.nowMs + 61_000);
  t.equal(lines.length, 26);
  t.match(lines.at(-1), { user: 'user-99', folded: 95 });
  t.equal(events.length, 26);
  t.strictSame(events[0], { kind: 'Audit', destination: null, details: { ...purge, messages: 0, node: 'a' } });
  trail.record({ ...refused, user: 'x'.repeat(60_000) });
  trail.finish();
  t.ok(JSON.stringify(lines.at(-1)).length < 1000, 'a long login is truncated');
});
