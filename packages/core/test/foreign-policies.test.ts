// The policies with which queues behave like those of RabbitMQ and ActiveMQ.
import t from 'tap';
import { defaultPolicy, forecastLosses } from '../src/index.ts';
import type { BrokerOptions, Collector, DestinationPolicy, Message } from '../src/index.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  end,
  everywhere,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const queue = '/queue/q';
const topic = '/topic/t';
const filterOf = (selector: string) => ({ matches: (message: Message) => bodyOf(message).includes(selector) });

/** Only `queue` has the limit. */
function limited(policy: Partial<DestinationPolicy>, options: Partial<BrokerOptions> = {}): Bench {
  const own = { ...defaultPolicy, maxMessages: 3, ...policy };
  const policyOf = (name: string): DestinationPolicy => (name === queue ? own : defaultPolicy);
  return new Bench({ filterOf, hasQueueLimits: () => true, policyOf, ...options });
}

/**
 * Returns one SEND for each character of `bodies`. Each has a session of its own, because a refusal ends a session. The
 * session is named after the body.
 */
function sends(destination: string, bodies: string): UnsentRequest[] {
  return bodies.split('').map((body) => send(body, destination, body));
}

/** Returns a transaction of the session `from`, with one message of one byte for each destination. */
function commit(from: string, ...destinations: string[]): UnsentRequest {
  const parts = destinations.map((destination) => ({ destination, message: newMessage('m') }));
  return { type: 'commit', session: session(from), sends: parts, settlements: [] };
}

function depths(bench: Bench): string[] {
  return bench.broker.status
    .queues()
    .map(({ name, depth }) => `${name.slice(7)} ${depth}`)
    .toSorted();
}

/** Returns the sessions whose requests were refused because a queue is full. */
function refusedSessions(effects: Parameters<typeof replies>[0]): string[] {
  return replies(effects).flatMap((reply) => /^(\w+) queue-full/.exec(reply)?.[1] ?? []);
}

t.test('a limit of waiting messages drops none that a consumer has room for', async (t) => {
  for (const limit of [{ maxMessages: 3 }, { maxMessages: Infinity, maxBytes: 15 }]) {
    const bench = limited({ ...limit, whenFull: 'drop-oldest', countUnacknowledged: false });
    bench.do(subscribe('c', 1, queue, 4));
    const held = tags(sends(queue, '12345678').flatMap((one) => bench.do(one)));
    t.same(depths(bench), ['q 7']);
    bench.changeMaster();
    bench.rest();
    t.same(deliveries(bench.do(settle('c', 1, 'ack', held))), ['c/1 6', 'c/1 7', 'c/1 8']);
  }
});

t.test('a limit of waiting messages refuses none that a consumer has room for, also in a burst', async (t) => {
  for (const limit of [{ maxMessages: 3 }, { maxMessages: Infinity, maxBytes: 15 }]) {
    const bench = limited({ ...limit, whenFull: 'reject', countUnacknowledged: false });
    bench.do(subscribe('c', 1, queue, 4));
    t.same(refusedSessions(bench.do(...sends(queue, '12345678'))), ['8']);
    bench.do(subscribe('d', 1, queue, 4));
    bench.changeMaster();
    const five = commit('five', ...Array<string>(5).fill(queue));
    const four = commit('four', ...Array<string>(4).fill(queue));
    t.same(refusedSessions(bench.do(five, four)), ['five']);
    bench.do(end('c', 'lost'), end('d', 'lost'));
    t.same(depths(bench), ['q 11'], 'returned messages stay');
    t.same(refusedSessions(bench.do(...sends(queue, '9'))), ['9']);
  }
});

t.test('a consumer that takes no message does not keep the queue open', async (t) => {
  const bench = limited({ whenFull: 'reject', countUnacknowledged: false });
  bench.do(subscribe('c', 1, queue, 100, 1 << 20, { selector: 'x' }));
  t.same(refusedSessions(sends(queue, '12345').flatMap((one) => bench.do(one))), ['4', '5']);
});

function rejecting(selector = '', options: Partial<BrokerOptions> = {}): Bench {
  const collectors: Collector[] = [
    { queue, topic, selector },
    { queue: '/queue/other', topic, selector: '' },
  ];
  return limited({ whenFull: 'reject', rejectsTopics: true }, { collectors: () => collectors, ...options });
}

t.test('a message that a full queue refuses for its topic reaches nobody', async (t) => {
  const bench = rejecting();
  bench.do(subscribe('s', 1, topic));
  const effects = bench.do(...sends(topic, '1234'), send('5', topic, '5', { persistence: 'no' }));
  t.same(refusedSessions(effects), ['4', '5']);
  t.same(deliveries(effects), ['s/1 1', 's/1 2', 's/1 3']);
  bench.changeMaster();
  const later = bench.do(commit('transaction', '/queue/other', topic), send('composite', `/queue/other,${topic}`, 'u'));
  t.same(refusedSessions(later), ['transaction', 'composite']);
  t.same(deliveries(later), []);
  t.same(depths(bench), ['other 3', 'q 3']);
  bench.do(settle('c', 1, 'ack', tags(bench.do(subscribe('c', 1, queue)))));
  const four = commit('four', topic, topic, queue, topic);
  const three = commit('three', topic, topic, queue);
  t.same(refusedSessions(bench.do(four, three)), ['four']);
});

t.test('a message keeps its room until it is applied, also if an unstored message enters the log first', async (t) => {
  for (const isBatched of [false, true]) {
    const bench = rejecting();
    if (!isBatched) bench.broker.master!.storeTopicRun = (_node, _messages, from) => from;
    bench.do(subscribe('s', 1, '/topic/unstored'), ...sends(topic, '12'));
    const effects = bench.ask(send('0', '/topic/unstored', '0'), ...sends(topic, '3'));
    t.equal(bench.log.commands.length - bench.applied, 2, 'both messages are proposed');
    effects.push(...bench.apply(1), ...bench.do(...sends(topic, '4')));
    t.same(refusedSessions(effects), ['4']);
    t.same(depths(bench), ['other 3', 'q 3']);
  }
});

t.test('a full queue refuses only the messages that it selects', async (t) => {
  const bench = rejecting('x');
  bench.do(...sends(queue, '123'));
  t.same(refusedSessions(bench.do(...sends(topic, 'xy'))), ['x']);
  t.same(depths(bench), ['other 1', 'q 3']);
});

t.test('a full queue misses the message of a job, which is counted as dropped', async (t) => {
  const drops: string[] = [];
  const bench = rejecting('', { onTopicDrop: (...drop) => void drops.push(drop.join(' ')) });
  bench.do(...sends(queue, '123'));
  const schedule = { delayMs: 1000, periodMs: 0, repeat: 0, cron: '' };
  t.same(replies(bench.do(send('p', topic, 'later', { schedule }))), ['p']);
  bench.pass(2000);
  t.same(drops, [`${topic} queue-full ${queue}`]);
  t.same(
    ['/queue/other', queue].map((name) => bench.broker.status.describeQueue(name).depth),
    [1, 3],
  );
});

t.test('no queue misses the messages of a refused transaction', async (t) => {
  let drops = 0;
  const collectors = (): Collector[] => [{ queue, topic, selector: '' }];
  const bench = limited(
    { whenFull: 'reject' },
    {
      collectors,
      onTopicDrop: () => {
        drops++;
      },
    },
  );
  bench.do(...sends(queue, '123'));
  t.same(refusedSessions(bench.do(commit('both', topic, queue))), ['both']);
  t.equal(drops, 0);
  t.same(refusedSessions(bench.do(commit('topic', topic))), []);
  t.equal(drops, 1);
});

const [virtualQueue, virtualTopic] = ['/queue/Consumer.A.VirtualTopic.x', '/topic/VirtualTopic.x'];

t.test('the queue of a virtual topic collects from its first message on, also after it was deleted', async (t) => {
  const bench = new Bench(everywhere({ collectVirtualTopic: true, deleteIdle: 4000 }));
  for (let round = 0; round < 2; round++) {
    bench.do(send('p', virtualTopic, 'missed'));
    bench.ask(send('p', virtualQueue, '1'));
    bench.apply();
    bench.do(send('p', virtualTopic, '2'));
    t.same(depths(bench), ['Consumer.A.VirtualTopic.x 2']);
    bench.pass(7000);
  }
  bench.do(send('p', virtualQueue, '3'), send('p', '/queue/plain', 'x'));
  t.same(deliveries(bench.do(subscribe('c', 1, virtualQueue), send('p', virtualTopic, '4'))), ['c/1 3', 'c/1 4']);
});

t.test('a new master and a new policy bind the queues of virtual topics that have messages', async (t) => {
  for (const start of [(one: Bench) => one.changeMaster(), (one: Bench) => one.broker.master!.handlePolicyChange()]) {
    let policy = defaultPolicy;
    const bench = new Bench({ policyOf: () => policy });
    bench.do(send('p', virtualQueue, '1'));
    bench.do(send('p', virtualTopic, 'missed'));
    policy = { ...defaultPolicy, collectVirtualTopic: true };
    start(bench);
    bench.do(send('p', virtualTopic, '2'));
    t.same(deliveries(bench.do(subscribe('c', 1, virtualQueue))), ['c/1 1', 'c/1 2']);
  }
});

const idle = { ...everywhere({ deleteIdle: 3000, deleteIdleQueues: true }), deletesIdleQueues: () => true };

t.test('an idle queue is deleted with its messages, unless it is used, paused or collects a topic', async (t) => {
  const bench = new Bench({ ...idle, collectors: () => [{ queue: '/queue/collects', topic, selector: '' }] });
  const names = ['collects', 'paused', 'polled', 'used', 'wild.a'];
  bench.do(subscribe('c', 1, '/queue/used'), subscribe('c', 2, '/queue/wild.>'));
  bench.do(...names.map((name) => send('p', `/queue/${name}`, 'x')));
  bench.do(...Array.from({ length: 4500 }, () => send('p', queue, 'x')));
  bench.broker.master!.queueAdmin!.pause('/queue/paused', true);
  for (let i = 0; i < 3; i++) {
    bench.do(subscribe(`d${i}`, 1, '/queue/polled'));
    bench.do(end(`d${i}`, 'clean'));
    bench.pass(2100);
  }
  t.same(
    depths(bench),
    names.map((name) => `${name} 1`),
  );
  t.equal(bench.records.positions.size, 5);
  bench.do(send('p', queue, 'new'));
  bench.pass(2900);
  t.equal(bench.broker.status.describeQueue(queue).depth, 1, 'a new queue of that name has its own time');
});

t.test('the idle time begins anew with a master, and `deleteIdle` alone spares plain queues', async (t) => {
  const [bench, released] = [new Bench(idle), new Bench({ ...idle, ...everywhere({ deleteIdle: 3000 }) })];
  for (const one of [bench, released]) {
    one.do(send('p', queue, 'x'));
    one.pass(3500);
    one.changeMaster();
    one.pass(3500);
    t.same(depths(one), ['q 1']);
    one.pass(1000);
  }
  t.same([depths(bench), depths(released)], [[], ['q 1']]);
});

function forecast(bench: Bench, before: Partial<DestinationPolicy>, after: Partial<DestinationPolicy>): unknown {
  const none = { rules: [], collectsTopics: () => false };
  const steps = forecastLosses(bench.broker, { ...none, ...everywhere(before) }, { ...none, ...everywhere(after) });
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value.losses;
}

t.test('the forecast follows these policies', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue, 4), ...sends(queue, '12345678'));
  const waiting = { maxMessages: 3, whenFull: 'drop-oldest', countUnacknowledged: false } as const;
  t.match(forecast(bench, {}, waiting), [{ key: 'maxMessages', destroyed: 1 }]);
  t.match(forecast(bench, waiting, { ...waiting, countUnacknowledged: true }), [{ destroyed: 4 }]);
  const deleting = { deleteIdle: 1000, deleteIdleQueues: true };
  t.same(forecast(bench, {}, deleting), []);
  bench.do(end('c', 'clean'));
  t.match(forecast(bench, { deleteIdle: 1000 }, deleting), [{ key: 'deleteIdle', destroyed: 8, isConditional: true }]);
});
