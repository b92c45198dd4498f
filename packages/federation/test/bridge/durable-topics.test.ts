import t from 'tap';

import { DurableTopics } from '../../src/bridge/fetch/durable-topics.ts';

const kept = { name: 'kept', topic: '/topic/a' };
const always = (): boolean => true;

t.test('an ordinary subscription serves until the durable one has replaced it', async (t) => {
  const topics = new DurableTopics({ recorded: [], overlapMs: 1000 });
  t.same(topics.plan(['/topic/a'], always), ['/topic/a']);
  t.ok(topics.needsOrdinary('/topic/a', true, 0));
  t.notOk(topics.needsOrdinary('/topic/a', false, 0), 'no new one begins');
  topics.setRecorded([kept]);
  t.ok(topics.needsOrdinary('/topic/a', true, 0), 'it continues until the durable one is confirmed');
  topics.handleConfirmed('/topic/a', 0);
  t.ok(topics.needsOrdinary('/topic/a', true, 999));
  t.notOk(topics.needsOrdinary('/topic/a', true, 1000));
});

t.test('a subscription that is resumed has no ordinary one beside it, unless it is refused', async (t) => {
  const topics = new DurableTopics({ recorded: [kept], overlapMs: 1000 });
  topics.plan(['/topic/a'], always);
  t.notOk(topics.needsOrdinary('/topic/a', false, 0));
  topics.handleRefused('/topic/a', 'not allowed');
  t.ok(topics.needsOrdinary('/topic/a', false, 0));
  t.same(topics.obstacles, [{ destination: '/topic/a', kind: 'not-durable', cause: 'not allowed' }]);
});

t.test('topics beyond the limit get an ordinary subscription, and displace no durable one', async (t) => {
  const topics = new DurableTopics({ recorded: [kept], overlapMs: 1000 });
  const wanted = Array.from({ length: 200 }, (_, i) => `/topic/t${i}`);
  t.same(topics.plan([...wanted, '/topic/a'], always), ['/topic/a', ...wanted.slice(0, -1)]);
  t.ok(topics.needsOrdinary('/topic/t199', false, 0));
  t.match(topics.obstacles, [{ destination: '/topic/t199', kind: 'not-durable' }]);
});
