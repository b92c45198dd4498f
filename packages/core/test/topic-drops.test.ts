import t from 'tap';
import type { BrokerOptions } from '../src/index.ts';
import { Bench, end, everywhere, newMessage, send, session, settle, subscribe } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function counting(options: Partial<BrokerOptions> = {}): { readonly bench: Bench; readonly drops: string[] } {
  const drops: string[] = [];
  return { bench: new Bench({ ...options, onTopicDrop: (...drop) => void drops.push(drop.join(' ')) }), drops };
}

const sends = (count: number, topic = '/topic/t'): UnsentRequest[] =>
  Array.from({ length: count }, () => send('p', topic, 'x'));

t.test('messages beyond the backlog limit count for their topic, once for each subscriber', async (t) => {
  for (const whenSlow of ['drop-oldest', 'drop-newest'] as const) {
    const { bench, drops } = counting({ topicBacklogBytesMax: 1000, ...everywhere({ slowSubscriber: whenSlow }) });
    bench.do(subscribe('a', 1, '/topic/>', 1), subscribe('b', 1, '/topic/t', 1), subscribe('quick', 1, '/topic/t'));
    bench.do(...sends(4));
    t.same(drops.toSorted(), ['/topic/t backlog-limit a', '/topic/t backlog-limit b']);
  }
});

t.test('a slow client loses the backlogs of all its subscriptions, and one that leaves loses nothing', async (t) => {
  const { bench, drops } = counting({ topicBacklogBytesMax: 1000 });
  bench.do(subscribe('slow', 1, '/topic/t', 1), subscribe('slow', 2, '/topic/u', 1), subscribe('c', 1, '/topic/u', 1));
  bench.do(...sends(2, '/topic/u'));
  bench.do(...sends(4));
  bench.do(end('c', 'clean'));
  t.same(drops, [...Array.from({ length: 3 }, () => '/topic/t disconnected slow'), '/topic/u disconnected slow']);
});

t.test('expired, discarded and too often returned messages count', async (t) => {
  const { bench, drops } = counting(everywhere({ maxDeliveries: 2 }));
  bench.do(subscribe('c', 1, '/topic/t', 1));
  bench.do(...sends(1), send('p', '/topic/t', 'late', { expiresAtMs: bench.now + 10 }), ...sends(2));
  bench.now += 20;
  bench.do(settle('c', 1, 'ack', [1]));
  bench.do(settle('c', 1, 'requeue', [2]));
  t.same(drops.splice(0), ['/topic/t time-to-live c']);
  bench.do(settle('c', 1, 'requeue', [3]));
  bench.do(settle('c', 1, 'discard', [4]));
  t.same(drops, ['/topic/t rejected c', '/topic/t rejected c']);
});

t.test(
  'a full queue of a topic counts the messages that it misses, but not those that it does not select',
  async (t) => {
    const queue = '/queue/Consumer.a.VirtualTopic.t';
    const { bench, drops } = counting({
      ...everywhere({ maxMessages: 1 }),
      hasQueueLimits: () => true,
      collectors: () => [{ queue: '/queue/picky', topic: '/topic/VirtualTopic.t', selector: 'first' }],
      filterOf: () => ({ matches: ({ body }) => body.length > 1 }),
    });
    bench.do(subscribe('c', 1, queue), end('c', 'clean'));
    bench.do(send('p', '/topic/VirtualTopic.t', 'first'));
    bench.do(...sends(1, '/topic/VirtualTopic.t'));
    const part = { destination: '/topic/VirtualTopic.t', message: newMessage('x') };
    bench.do({ type: 'commit', session: session('p'), sends: [part, part], settlements: [] });
    t.same(
      drops,
      Array.from({ length: 3 }, () => `/topic/VirtualTopic.t queue-full ${queue}`),
    );
  },
);
