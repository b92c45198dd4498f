import { deepStrictEqual } from 'node:assert';

import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import type { DestinationPolicy, Message } from '../src/index.ts';
import { Bench, bodyOf, deliveries, everywhere, replies, send, subscribe } from './support/test-bench.ts';

const collectors = [
  { queue: '/queue/all', topic: '/topic/a.>', selector: '' },
  { queue: '/queue/some', topic: '/topic/*.x', selector: '1' },
];
const limit = { maxMessages: 4, whenFull: 'reject' } as const;
const policies = fc.constantFrom<Partial<DestinationPolicy>>(
  {},
  limit,
  { ...limit, rejectsTopics: true },
  { ...limit, countUnacknowledged: false },
);
const sends = fc.record({
  producer: fc.constantFrom('p', 'q'),
  topic: fc.constantFrom('/topic/a.x', '/topic/a.y', '/topic/a.z', '/topic/b.x'),
  duplicateId: fc.constantFrom('', '', 'one', 'two'),
});
const turns = fc.array(fc.record({ sends: fc.array(sends), isApplied: fc.boolean() }), { maxLength: 4 });

t.test('topic messages that are stored together have the same effects as single ones', async () => {
  const property = fc.property(policies, turns, (policy, given) => {
    const play = (isBatched: boolean): object => {
      const bench = new Bench({
        ...everywhere(policy),
        hasQueueLimits: () => true,
        collectors: () => collectors,
        filterOf: (selector) => ({ matches: (message: Message) => bodyOf(message).includes(selector) }),
      });
      if (!isBatched) bench.broker.master!.storeTopicRun = (_node, _messages, from) => from;
      const effects = bench.do(subscribe('reader', 1, '/topic/>'));
      let count = 0;
      for (const turn of given) {
        const requests = turn.sends.map(({ producer, topic, duplicateId }) =>
          send(producer, topic, String(++count), { duplicateId }),
        );
        effects.push(...(turn.isApplied ? bench.do(...requests) : bench.ask(...requests)));
      }
      effects.push(...bench.rest());
      return { log: bench.log.commands, replies: replies(effects), deliveries: deliveries(effects) };
    };
    deepStrictEqual(play(true), play(false));
  });
  await fc.assert(property, { numRuns: isShortRun ? 60 : 1000 });
});
