import t from 'tap';

import type { BrokerOptions } from '../src/index.ts';
import { everywhere, newMessage } from './support/test-bench.ts';
import { TopicBench } from './support/topic-bench.ts';

const queue = '/queue/q';
let isDiskFull = false;

const limits: Readonly<Record<string, Partial<BrokerOptions>>> = {
  maxMessages: { ...everywhere({ maxMessages: 10, whenFull: 'reject' }), hasQueueLimits: () => true },
  maxBytes: { ...everywhere({ maxBytes: 100, whenFull: 'reject' }), hasQueueLimits: () => true },
  'journal.hardLimitBytes': { storeBytesMax: 2000 },
  'limits.indexBytes': { indexBytesMax: 4096 },
  'a full disk': { sendsRefused: () => (isDiskFull ? 'the disk is full' : null) },
};

for (const [name, limit] of Object.entries(limits)) {
  t.test(`${name} at the next master refuses only messages without a RECEIPT`, async (t) => {
    const cluster = new TopicBench(limit);
    const send = (node: 'a' | 'c', session: string, persistence: 'no' | null): number => {
      const message = newMessage('m', persistence === null ? null : { persistence });
      return cluster.ask(node, session, { type: 'send', destination: queue, message });
    };
    const depth = (): number => cluster.nodes.b.broker.status.describeQueue(queue).depth;
    const committed = cluster.log.commands.length;
    const tokens = [send('c', 'p', 'no'), send('c', 'other', null), send('c', 'p', 'no'), send('c', 'p', null)];
    const answers = (): unknown => tokens.map((token) => cluster.answerTo(token));
    while (cluster.exchange());
    t.same(answers(), ['RECEIPT', undefined, 'RECEIPT', undefined]);

    cluster.log.truncate(committed);
    cluster.nodes.a.resign();
    cluster.silence('c');
    cluster.lead('b', ['a', 'b']);
    for (let i = 0; i < 200; i++) {
      send('a', 'filler', null);
      cluster.run();
    }
    isDiskFull = true;
    t.teardown(() => void (isDiskFull = false));
    const before = depth();
    cluster.attach('c', 'b');
    t.equal(depth(), before + 2);
    t.match(answers(), ['RECEIPT', /-full$/, 'RECEIPT', /-full$/]);
  });
}
