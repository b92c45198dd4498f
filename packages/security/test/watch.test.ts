import type { Action } from '@lockstep/core';
import { noCatalog } from '@lockstep/node';
import t from 'tap';

import { decideAccess } from '../src/decide-access.ts';
import { PermissionRules } from '../src/permission-rules.ts';

const none = { read: [], write: [], create: null, admin: [] };
const rules = new PermissionRules([
  { ...none, match: '/queue/orders.>', watch: ['shop'] },
  { ...none, match: '>', watch: ['nagios'] },
]);
const actions: readonly Action[] = ['see', 'read', 'write', 'share', 'end', 'manage', 'moveTo'];

function allowed(group: string, destination: string | null): readonly Action[] {
  const who = { user: group, groups: [group], temporaryOwner: null };
  return actions.filter((action) => decideAccess(who, action, destination, { rules, catalog: noCatalog }) === null);
}

t.test('watch shows destinations and allows nothing else; for the whole broker, it shows all', async (t) => {
  for (const destination of [null, '/queue/orders.a', '/topic/a', '/dsub/a.b', '/remote-temp-queue/1.a']) {
    t.same(allowed('nagios', destination), ['see'], String(destination));
    t.same(allowed('shop', destination), destination === '/queue/orders.a' ? ['see'] : []);
  }
  const shop = { user: 'ann', groups: ['shop'] };
  t.same(rules.grantedPrefixes(shop), ['/queue/orders']);
  t.same(rules.permissionsOf(shop)[0]!.may, ['watch']);
});
