import type { RunningNode } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';
import t from 'tap';

import { findEffect } from '../../src/settings/find-effect.ts';

t.test('a producer loses access when its user leaves a group', async (t) => {
  const node = {
    services: {
      queueAdmin: { list: async () => ({ items: [{ name: '/queue/orders', topic: null }], next: null }) },
      clients: { all: async (kind: string) => ({ items: kind === 'connections' ? [{ id: 'a-1', user: 'ann' }] : [] }) },
    },
  } as unknown as RunningNode;
  const permissions = [{ match: '>', read: [], write: ['shop'], create: null, admin: [] }];
  const inGroups = (...groups: string[]): Parameters<typeof findEffect>[2] => ({
    security: { users: [{ name: 'ann', password: null, groups, link: false }], permissions, hosts: null },
    destinations: [],
  });
  const clock = new NodeClock();
  t.match(await findEffect(node, clock, inGroups('shop'), inGroups('other')), { queues: 0, clients: 1 });
  t.match(await findEffect(node, clock, inGroups('shop'), inGroups('shop', 'other')), { queues: 0, clients: 0 });
});
