import t from 'tap';

import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';
import type { ScriptedBroker } from './support.ts';

async function connected(headers: Readonly<Record<string, string>>) {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  one.connectedHeaders = two.connectedHeaders = headers;
  return { bench, one, two, client: await bench.connect(FAILOVER) };
}

function answerAll(broker: ScriptedBroker): void {
  for (const frame of broker.frames.filter(({ command }) => command === 'SEND')) {
    const body = `re ${Buffer.from(frame.body).toString()}`;
    broker.session.deliver(frame.header('reply-to')!, '1', body, { 'correlation-id': frame.header('correlation-id')! });
  }
}

for (const [server, subscribes] of [
  [LOCKSTEP, []],
  [{ server: 'ActiveMQ/5' }, ['SUBSCRIBE /temp-queue/lockstep-client-replies']],
] as const) {
  t.test(`after a fail-over at ${server['server']}, each request without a reply is sent again, once`, async (t) => {
    const { bench, one, two, client } = await connected(server);
    const ask = async (body: string): Promise<string> => (await client.request('/queue/a', body)).text();
    const replies = [ask('answered')];
    await bench.pass(100);
    answerAll(one);
    replies.push(ask('confirmed'));
    await bench.pass(5000);
    one.sendsReceipts = false;
    replies.push(ask('unconfirmed'));
    await bench.pass(100);
    bench.world.host('one').kill();
    await bench.pass(1000);
    t.same(two.said, ['CONNECT', ...subscribes, 'SEND /queue/a confirmed', 'SEND /queue/a unconfirmed']);
    const [first, again] = [one.frames.at(-2)!, two.frames.at(-2)!];
    t.same([again.header('correlation-id'), again.header('duplicate-id')], [first.header('correlation-id'), undefined]);
    t.ok(Number(again.header('expiration')) < 25_000, 'it lives as long as its caller waits');
    const marksAt = ({ frames }: ScriptedBroker) => frames.slice(-2).map((frame) => frame.header('request-repeated'));
    t.strictSame(marksAt(one), [undefined, undefined]);
    t.same(marksAt(two), ['true', 'true'], 'with or without a receipt, the first broker may have stored it');
    answerAll(two);
    t.same(await bench.run(() => Promise.all(replies)), ['re answered', 're confirmed', 're unconfirmed']);
  });
}

t.test('a request ends with its time limit, its signal or its client, and is then not sent any more', async (t) => {
  const { bench, one, two, client } = await connected(LOCKSTEP);
  one.sendsReceipts = false;
  const controller = new AbortController();
  const calls = [{ timeoutMs: 1000 }, { signal: controller.signal }, {}].map((options, i) =>
    codeOf(client.request('/queue/a', `${i}`, options)),
  );
  await bench.pass(2000);
  controller.abort();
  bench.world.host('one').kill();
  await bench.pass(1000);
  await bench.run(() => client.close());
  t.same(await Promise.all(calls), ['timeout', 'aborted', 'closed']);
  t.same(two.said, ['CONNECT', 'SEND /queue/a 2', 'DISCONNECT']);
});

t.test('a request whose repetition is refused says that its handler may run', async (t) => {
  const { bench, two, client } = await connected(LOCKSTEP);
  two.onFrame = (frame, session) => {
    if (frame.command !== 'SEND') return false;
    session.say('ERROR', { message: 'full', refused: 'temporary', 'receipt-id': frame.header('receipt')! });
    return true;
  };
  const refused = t.rejects(client.request('/queue/a', 'x'), {
    code: 'refused',
    isTemporary: true,
    advice: /may have run/,
  });
  await bench.pass(100);
  bench.world.host('one').kill();
  await bench.run(() => refused);
});
