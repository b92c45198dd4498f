import { fullAccess } from '@lockstep/core';
import type { Access, QueueStatus } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { viewOfNode } from '../src/hosts/host-view.ts';
import { visibleAlarms, visibleExplanation, visibleQueuesPage } from '../src/visible.ts';
import { PageMaker } from '@lockstep/node';
import type { Explanation, Reason } from '@lockstep/node';
import { FakeNode } from './fake-node.ts';

/** May see only destinations without `secret` in their names. */
const bob: Access = {
  ...fullAccess,
  denies: (_action, destination) =>
    destination === null || destination.includes('secret') ? { permission: 'admin', destination } : null,
};

const [template] = new FakeNode().queues() as [QueueStatus];
const names = Array.from({ length: 9 }, (_, i) => `/queue/${i % 3 === 0 ? 'secret' : 'open'}.${i}`);
const queues = names.map((name) => ({ ...template, name }));

t.test('pages and row counts include only queues that the user may see', async (t) => {
  const list: FakeNode['queueAdmin']['list'] = async (query) => {
    const maker = new PageMaker<QueueStatus>(
      { ...query, limit: 4 },
      { keyOf: ({ name }) => name, textsOf: ({ name }) => [name] },
    );
    for (const queue of queues) maker.add(queue);
    return maker.page();
  };
  const query = { limit: 4, after: null, search: '', sort: 'name', descending: false };
  const first = await visibleQueuesPage({ list }, bob, query);
  const second = await visibleQueuesPage({ list }, bob, { ...query, after: first.next });
  t.same(
    [...first.items, ...second.items].map(({ name }) => name),
    names.filter((name) => name.includes('open')),
  );
  t.same([first.matched, second.matched, second.next], [6, 6, null]);
  t.equal((await visibleQueuesPage({ list }, bob, { ...query, search: 'secret' })).matched, 0);
  t.equal((await visibleQueuesPage({ list }, fullAccess, query)).matched, 9);
});

t.test('alarms about queues that the user may not see are left out', async (t) => {
  const [alarm] = new FakeNode().alarms.local;
  const alarms = [null, 'lyon', '/queue/open', '/queue/secret'].map((about) => ({ ...alarm!, about }));
  t.same(visibleAlarms(bob, alarms), alarms.slice(0, 3));
  t.same(visibleAlarms(fullAccess, alarms), alarms);
});

t.test('such a user does not learn which logins take the memory', async (t) => {
  const [alarm] = new FakeNode().alarms.local;
  const reason = 'producers wait; the largest users are 3 connections of user "ann" 9 MiB';
  const alarms = [{ ...alarm!, code: 'memory-low', about: null, reason } as const];
  t.equal(visibleAlarms(bob, alarms)[0]!.reason, 'producers wait');
  t.equal(visibleAlarms(fullAccess, alarms)[0]!.reason, reason);
});

t.test('a message in a queue that the user may not see is not explained', async (t) => {
  const about = { by: 'a' as NodeId, confirmed: true, summary: '' };
  const message = (destination: string | null, code: Reason['code']): Explanation => ({
    subject: '7',
    kind: 'message',
    ...about,
    reasons: [{ code, text: 'x' }],
    ...(destination === null ? {} : { trace: { destination, path: [], arrivedMs: 0 } }),
  });
  t.equal(visibleExplanation(bob, message('/queue/secret', 'no-consumer')), null);
  t.equal(visibleExplanation(bob, message(null, 'no-consumer')), null, 'the message may be in a secret queue');
  t.ok(visibleExplanation(bob, message('/queue/open', 'no-consumer')));
  t.ok(visibleExplanation(bob, message(null, 'unknown-message')));
});

t.test('only readers of a queue learn the headers of its messages, and origins that they may not see', async (t) => {
  const watcher: Access = {
    ...bob,
    denies: (action, destination) => (action === 'see' ? bob.denies(action, destination) : bob.denies(action, null)),
  };
  const causes = [{ originalDestination: '/queue/secret' }, { originalDestination: '/queue/open' }];
  const reasons: readonly Reason[] = [
    { code: 'dead-letters', text: '1 of /queue/secret, rejected; 1 of /queue/open, rejected', causes },
    {
      code: 'dead-letter',
      text: 'from /queue/secret: x. The consumer reported: secret',
      error: 'secret',
      ...causes[0],
    },
    { code: 'group-held', text: 'its group secret (JMSXGroupID) belongs to x', group: 'secret' },
    { code: 'queue-full', text: 'SENDs are refused if /queue/secret would get them', queue: '/queue/secret' },
  ];
  const about = { by: 'a' as NodeId, confirmed: true, summary: '', reasons };
  const explanation: Explanation = { subject: '/queue/DLQ', kind: 'queue', ...about };
  const shown = visibleExplanation(watcher, explanation)!;
  t.notMatch(JSON.stringify(shown), 'secret');
  t.equal(shown.reasons[0]!.text, '1 of another destination, rejected; 1 of /queue/open, rejected');
  t.same(visibleExplanation(bob, explanation), explanation);
  const ofTopic = visibleExplanation(bob, { subject: '/topic/a', kind: 'topic', ...about, reasons: reasons.slice(3) });
  t.notMatch(JSON.stringify(ofTopic), 'secret', 'a reader of the topic does not read its queues');
});

t.test('an explanation tells a tenant no more about links than their list', async (t) => {
  const down = (link: string, why: string): Reason => {
    const text = `link ${link} has been down for 5 s${why}; consumers beyond it are unknown and get no messages`;
    return { code: 'link-down', text, link };
  };
  const reasons = [down('lyon', ': no access to virtual host lab'), down('nice/hub', '')];
  const explanation = { subject: '/queue/a', kind: 'queue', summary: '', by: 'a' as NodeId, confirmed: true } as const;
  const node = Object.assign(new FakeNode(), { explain: async () => ({ ...explanation, reasons }) });
  const explain = async (seesBroker: boolean): Promise<unknown> => {
    const view = viewOfNode(node, { kind: 'host', host: '/', isNamed: false, seesBroker: () => seesBroker });
    return (await view.explain('/queue/a'))?.reasons;
  };
  t.same(await explain(true), reasons);
  t.same(await explain(false), [down('lyon', '')]);
});
