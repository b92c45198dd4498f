import type { RunningNode } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';
import t from 'tap';

import { findEffect } from '../../src/settings/find-effect.ts';

t.test('without an entry with {user}, only the users that have such a queue lose access', async (t) => {
  const names = ['ann', 'bob', 'cat'];
  const queues = [{ name: '/queue/inbox.bob' }, { name: '/queue/orders' }];
  const connections = names.map((user) => ({ id: user, user }));
  const node = {
    queues: () => queues,
    services: {
      queueAdmin: { list: async () => ({ items: queues, next: null }) },
      clients: { all: async (kind: string) => ({ items: kind === 'connections' ? connections : [] }) },
    },
  } as unknown as RunningNode;
  const users = names.map((name) => ({ name, password: null, groups: [], link: false }));
  const granting = (...matches: string[]): Parameters<typeof findEffect>[2] => {
    const permissions = matches.map((match) => ({ match, read: ['*'], write: [], create: null, admin: [] }));
    return { security: { users, permissions, hosts: null }, destinations: [] };
  };
  const effect = await findEffect(node, new NodeClock(), granting('/queue/inbox.{user}'), granting());
  t.match(effect, { queues: 1, clients: 1 });
});
