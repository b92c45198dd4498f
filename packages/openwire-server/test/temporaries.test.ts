import { drawFullName } from '@lockstep/kernel';
import { SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { TranslationBench } from './bench.ts';
import { firstConsumer, jmsMessage, ordersQueue } from './commands.ts';
import type { Draft } from '../src/codec/layouts.ts';

const random = new SimRandom(1);
const chosen = '/named-temp-queue/ID:a:1';

function temporaryQueue(name: string = 'ID:a:1'): Draft<'Destination'> {
  return { kind: 'Destination', variant: 'tempQueue', name };
}

function topicConsumer(name: string, sessionId: number): Draft<'ConsumerInfo'> {
  const destination = { kind: 'Destination', variant: 'topic', name } as const;
  return { kind: 'ConsumerInfo', consumerId: { ...firstConsumer, sessionId }, destination, prefetch: 1000 };
}

async function watching(options: Parameters<typeof TranslationBench.loggedIn>[1] = {}): Promise<TranslationBench> {
  const bench = await TranslationBench.loggedIn({}, options);
  bench.client(topicConsumer('ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic', -1));
  bench.client({ kind: 'ConsumerInfo', consumerId: firstConsumer, destination: ordersQueue, prefetch: 10 });
  await bench.frames();
  return bench;
}

/** The advisories and requests that the client has got. */
function dispatches(bench: TranslationBench): string[] {
  return bench.commands().map((command) => {
    const { dataStructure: info, replyTo } = (command.kind === 'MessageDispatch' && command.message) || {};
    if (info?.kind !== 'DestinationInfo') return `request ${replyTo?.variant} ${replyTo?.name}`;
    return `${info.operation === 0 ? 'added' : 'removed'} ${info.destination?.name}`;
  });
}

function request(bench: TranslationBench, replyTo: string): string[] {
  bench.session('MESSAGE', { 'message-id': '1', subscription: '1', destination: '/queue/orders', 'reply-to': replyTo });
  return dispatches(bench);
}

function replyTo(bench: TranslationBench, name?: string): Promise<string[]> {
  bench.client(jmsMessage({ destination: temporaryQueue(name) }));
  return bench.frames('destination');
}

t.test("the broker's list becomes advisories", async (t) => {
  const bench = await watching();
  for (const change of ['created', 'deleted']) {
    const headers = { 'lockstep-temporary': change, 'lockstep-temporary-destination': chosen };
    bench.session('MESSAGE', { subscription: 'temporary-destinations', ...headers });
  }
  t.same(dispatches(bench), ['added ID:a:1', 'removed ID:a:1']);
});

const deletion = {
  kind: 'DestinationInfo',
  destination: temporaryQueue(),
  operation: 1,
  responseRequired: true,
} as const;

async function owning(isFaultTolerant: boolean): Promise<TranslationBench> {
  const bench = await TranslationBench.loggedIn({ isFaultTolerant });
  bench.client({ kind: 'DestinationInfo', destination: temporaryQueue(), operation: 0 });
  await bench.frames();
  bench.answer();
  return bench;
}

t.test('only a client without failover waits until its deletion is stored', async (t) => {
  for (const isFaultTolerant of [false, true]) {
    const bench = await owning(isFaultTolerant);
    bench.client(deletion);
    t.same(await bench.frames('lockstep-temporary'), ['SEND delete']);
    const early = bench.answers().length;
    bench.answer();
    t.same([early, bench.answers().length], isFaultTolerant ? [1, 0] : [0, 1]);
  }
});

t.test('the session does not see a second deletion, which it would refuse', async (t) => {
  const bench = await owning(true);
  bench.client(deletion, deletion);
  t.same([await bench.frames('lockstep-temporary'), bench.answers().length], [['SEND delete'], 2]);
});

t.test('a destination whose deletion is refused can be deleted later', async (t) => {
  const bench = await owning(true);
  bench.client(deletion);
  await bench.frames();
  bench.answer('in-use');
  t.same(
    bench.commands().map(({ kind }) => kind),
    ['Response', 'ConnectionError'],
  );
  bench.client(deletion);
  t.same(await bench.frames('lockstep-temporary'), ['SEND delete']);
});

t.test(
  "another user's destination is an ordinary one with the secret name, to which any connection can send",
  async (t) => {
    const [receiver, pooled] = [await watching(), await watching()];
    for (const variant of ['queue', 'topic'] as const) {
      const name = drawFullName(`/named-temp-${variant}/ID:a:1`, 'shop', random);
      t.same(request(receiver, name), [`request ${variant} ${name}`]);
      pooled.client(jmsMessage({ destination: { kind: 'Destination', variant, name } }));
      t.same(await pooled.frames('destination', 'lockstep-temporary'), [`SEND ${name} check`]);
    }
  },
);

t.test("a chosen name stands only for the user's own destination, whoever else has chosen it", async (t) => {
  const [ownFullName, foreign] = [drawFullName(chosen, 'shop', random), drawFullName(chosen, 'shop', random)];
  const bench = await watching({ ownFullName });
  t.same(request(bench, foreign), [`request queue ${foreign}`]);
  t.same(request(bench, ownFullName), ['added ID:a:1', 'request tempQueue ID:a:1']);
  t.same(request(bench, ownFullName), ['request tempQueue ID:a:1']);
  t.same([await replyTo(bench), await replyTo(bench, foreign)], [[`SEND ${chosen}`], [`SEND ${foreign}`]]);
});

t.test('a temporary queue is claimed by its name, and a restricted user gets a secret one', async (t) => {
  for (const [isRestricted, expected] of [
    [false, [`SEND ${chosen} claim`, `SEND /queue/orders ${chosen}`]],
    [true, ['SUBSCRIBE /temp-queue/ID:a:1', 'SEND /queue/orders /temp-queue/ID:a:1']],
  ] as const) {
    const bench = await watching({ isRestricted });
    bench.client({ kind: 'DestinationInfo', destination: temporaryQueue() }, jmsMessage({ replyTo: temporaryQueue() }));
    t.same(await bench.frames('destination', 'reply-to', 'lockstep-temporary'), expected);
  }
});

t.test('other advisories are refused', async (t) => {
  const bench = await watching();
  bench.client(topicConsumer('ActiveMQ.Advisory.Connection', 2));
  t.match(bench.output.toString(), /does not support advisories as Java objects/);
});
