import t from 'tap';

import type { AuditEvent } from '@lockstep/security';

import { adminServer } from '../src/admin-server.ts';
import { auditedActions } from '../src/audit-changes.ts';
import { rights } from '../src/login/rights.ts';
import { FakeNode } from './fake-node.ts';

t.test('every route that changes something has an action name for the audit trail', async (t) => {
  const changes = Object.keys(rights).filter((route) => !route.startsWith('GET '));
  t.same(
    changes.filter((route) => !(route in auditedActions)),
    [],
  );
});

t.test('actions at the admin port are audited with their result and without message bodies', async (t) => {
  const events: AuditEvent[] = [];
  const audit = (event: AuditEvent): unknown => events.push(event);
  const server = adminServer({ subject: () => new FakeNode(), page: new Map(), audit });
  const ask = async (method: 'GET' | 'POST' | 'DELETE', url: string, payload?: object): Promise<AuditEvent | null> => {
    events.length = 0;
    await server.inject({ method, url: `/api/v1/${url}`, ...(payload === undefined ? {} : { payload }) });
    t.ok(events.length < 2);
    return events[0] ?? null;
  };
  const done = { user: null, address: /^127\.0\.0\.1/, result: 'done' };
  t.match(await ask('DELETE', 'queues/a/messages'), {
    ...done,
    action: 'purge',
    subject: '/queue/a',
    messages: Number,
  });
  t.match(await ask('POST', 'queues/a/move', { to: 'b' }), {
    ...done,
    action: 'move',
    subject: '/queue/a',
    to: '/queue/b',
  });
  const sent = await ask('POST', 'topics/t/messages', { body: 'my secret', headers: { a: 'my secret' } });
  t.match(sent, { ...done, action: 'send', subject: '/topic/t' });
  t.notMatch(JSON.stringify(sent), /secret/);
  t.match(await ask('POST', 'queues/a/move', {}), { action: 'move', result: 'refused', reason: String });
  t.match(await ask('DELETE', 'members/b'), { ...done, action: 'remove-member', subject: 'b' });
  t.match(await ask('GET', 'backup'), { ...done, action: 'backup', subject: null });
  t.equal(await ask('GET', 'queues'), null, 'reading is not audited');
  t.equal(await ask('DELETE', 'session'), null, 'a logout without users is not audited');
});
