import t from 'tap';

import { NodeRuntime } from '../src/runtime/node-runtime.ts';
import { ClientBench, codeOf, FAILOVER } from './support.ts';

/** The delays between attempts to connect after a connection is lost, in milliseconds. */
async function reconnectDelays(options: string, count: number, limits: ClientBench['limits'] = {}): Promise<number[]> {
  const bench = new ClientBench();
  bench.limits = limits;
  await bench.broker('one');
  const client = await bench.connect(`failover:(tcp://one:61613)?${options}`, {
    onDisconnected: () => times.push(bench.nowMs),
  });
  const times: number[] = [];
  await bench.pass(2000);
  bench.world.host('one').kill();
  await bench.until(() => times.length === count + 1);
  await bench.run(() => client.close());
  return times.slice(1).map((time, i) => Math.round((time - times[i]!) / 10) * 10);
}

t.test('the options of the URI set the delays between attempts to connect', async (t) => {
  t.same(await reconnectDelays('initialReconnectDelay=100', 5), [100, 200, 400, 800, 1600]);
  t.same(await reconnectDelays('initialReconnectDelay=100&maxReconnectDelay=300', 4), [100, 200, 300, 300]);
  t.same(await reconnectDelays('initialReconnectDelay=100&useExponentialBackOff=false', 3), [100, 100, 100]);
  t.same(await reconnectDelays('initialReconnectDelay=100&backOffMultiplier=3', 3), [100, 300, 900]);
});

t.test('in Node.js, an unreachable broker is tried about every 2 s, unless the URI has limits', async (t) => {
  const { unreachableDelayMs } = new NodeRuntime({}, true);
  const lastDelays = async (options: string): Promise<number[]> =>
    (await reconnectDelays(options, 14, { unreachableDelayMs })).slice(-5);
  const delays = await lastDelays('');
  t.ok(delays.every((ms) => ms >= 1500 && ms <= 2500) && new Set(delays).size > 1, delays.join());
  const growing = [5120, 10_240, 20_480, 30_000, 30_000];
  t.same(await lastDelays('maxReconnectDelay=30000'), growing);
  t.same(await lastDelays('maxReconnectAttempts=20'), growing, 'the client gives up no sooner');
  t.same((await reconnectDelays('', 14)).slice(-5), growing, 'a browser');
});

t.test('after maxReconnectAttempts, the client closes and its waiting sends reject', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const client = await bench.connect('failover:(tcp://one:61613)?maxReconnectAttempts=3');
  await bench.pass(2000);
  bench.world.host('one').kill();
  await bench.until(() => !client.isConnected);
  t.equal(await bench.run(() => codeOf(client.send('/queue/a', 'x'))), 'unreachable');
  const failed = ['disconnected lost', 'disconnected unreachable', 'disconnected unreachable'];
  t.same(bench.events, ['connected one', ...failed, 'closed unreachable']);
});

t.test('startupMaxReconnectAttempts limits the attempts before the first connection', async (t) => {
  const bench = new ClientBench();
  const unreachable = 'failover:(tcp://one:61613)?maxReconnectAttempts=1&startupMaxReconnectAttempts';
  t.equal(await codeOf(bench.connect(`${unreachable}=2`)), 'unreachable');
  t.same(bench.events, ['disconnected unreachable'], 'two attempts, of which the second is the last');
  const connecting = bench.connect(`${unreachable}=-1`);
  await bench.pass(60_000);
  await bench.broker('one');
  t.ok((await connecting).isConnected);
});

t.test('an abort signal ends the attempts to connect', async (t) => {
  const bench = new ClientBench();
  const controller = new AbortController();
  const connecting = bench.connect(FAILOVER, { signal: controller.signal });
  await bench.pass(1000);
  controller.abort(new Error('enough'));
  const message =
    /^no connection to one:61613, two:61613 before the call was aborted: (one|two):61613 is not reachable: \S/;
  await t.rejects(connecting, {
    code: 'aborted',
    message,
    advice: /^Check that a broker runs/,
    cause: { message: 'enough' },
  });
  const { length } = bench.events;
  await bench.pass(60_000);
  t.equal(bench.events.length, length, 'there are no further attempts');
});

t.test('await using closes the client', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  await bench.run(async () => {
    await using client = await bench.open('tcp://one:61613');
    t.ok(client.isConnected);
  });
  t.same(one.said, ['CONNECT', 'DISCONNECT']);
  t.same(bench.events, ['connected one', 'closed clean']);
});

t.test('randomize spreads clients over the brokers, and a broker that failed is tried last', async (t) => {
  const bench = new ClientBench();
  const names = ['a', 'b', 'c'];
  for (const name of names) await bench.broker(name);
  const uri = `failover:(${names.map((name) => `tcp://${name}:61613`).join(',')})`;
  for (let i = 0; i < 20; i++) await bench.run(async () => (await bench.open(uri)).close());
  const reached = new Set(bench.events.filter((event) => event.startsWith('connected')));
  t.same([...reached].sort(), ['connected a', 'connected b', 'connected c']);
  bench.events.length = 0;
  await bench.connect(`${uri}?randomize=false`);
  bench.world.host('a').kill();
  await bench.broker('a');
  await bench.until(() => bench.events.length === 3);
  t.same(bench.events, ['connected a', 'disconnected lost', 'connected b']);
});

t.test('the client learns the addresses of other nodes from CONNECTED', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  await bench.broker('two');
  one.connectedHeaders = { failover: 'failover:(tcp://one:61613,ssl://other:61612,tcp://two:61613)' };
  await bench.connect('failover:(tcp://one:61613)');
  await bench.connect('failover:(tcp://one:61613)?updateURIsSupported=false&maxReconnectAttempts=2');
  bench.events.length = 0;
  bench.world.host('one').kill();
  await bench.until(() => bench.events.includes('closed unreachable'));
  t.equal(bench.events.filter((event) => event === 'connected two').length, 1);
});

t.test('connect rejects after a refused login, with the message of the broker', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.onFrame = (_, session) => {
    session.refuse({ message: 'no user ann with this passcode' });
    return true;
  };
  await t.rejects(bench.connect(FAILOVER, { login: 'ann', passcode: 'x' }), {
    code: 'refused',
    message: 'no user ann with this passcode',
  });
  t.match(Object.fromEntries(one.frames[0]!.headers()), { login: 'ann', passcode: 'x', host: 'one' });
});

t.test('the client repeats a refused reconnect up to ten times', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const two = await bench.broker('two');
  two.onFrame = (_, session) => {
    if (two.frames.length < 4) session.refuse({ message: 'client-id in use' });
    return two.frames.length < 4;
  };
  await bench.connect(FAILOVER, { headers: { 'client-id': 'ann' } });
  bench.world.host('one').kill();
  await bench.until(() => bench.events.includes('connected two'));
  t.equal(two.frames.at(-1)!.header('client-id'), 'ann');
  two.onFrame = (_, session) => {
    session.refuse({ message: 'no' });
    return true;
  };
  two.session.refuse({ message: 'out' });
  await bench.until(() => bench.events.includes('closed refused'));
  t.equal(two.frames.length, 14, 'four earlier frames, and ten refused attempts');
});

t.test('a node that cannot check the login counts as unreachable', async (t) => {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  const message = 'the directory is down; try again later';
  one.onFrame = (_, session) => (session.refuse({ message, 'error-code': 'unavailable' }), true);
  await t.rejects(bench.connect('tcp://one:61613'), { code: 'refused', message });
  await t.rejects(bench.connect('failover:(tcp://one:61613)?maxReconnectAttempts=3'), { message });
  const client = await bench.connect(`${FAILOVER}&maxReconnectDelay=100`);
  t.equal(bench.events.at(-1), 'connected two', 'another node may reach the directory');
  two.onFrame = (_, session) =>
    two.frames.length < 30 && (session.refuse({ message, 'error-code': 'unavailable' }), true);
  two.session.refuse({ message: 'out' });
  await bench.until(() => two.frames.length === 30 && client.isConnected);
});

for (const message of [
  'virtual host shop has reached its limit of 8 connections at this node (maxConnections)',
  'user eve has reached its limit of 20 connections at this node',
]) {
  t.test(`the client tries the other nodes if ${message}`, async (t) => {
    const bench = new ClientBench();
    const [one, two] = [await bench.broker('one'), await bench.broker('two')];
    one.onFrame = (_, session) => (session.refuse({ message, 'error-code': 'limit-reached' }), true);
    const client = await bench.connect(`${FAILOVER}&maxReconnectDelay=100`);
    t.same(bench.events, ['connected two']);
    two.onFrame = (_, session) =>
      two.frames.length < 30 && (session.refuse({ message, 'error-code': 'limit-reached' }), true);
    two.session.refuse({ message: 'out' });
    await bench.until(() => two.frames.length === 30 && client.isConnected);

    two.onFrame = one.onFrame;
    await t.rejects(bench.connect(FAILOVER), { code: 'refused', message });
    t.equal(two.frames.length, 31, 'a first connect asks each node once');
    const withAbsent = 'failover:(tcp://absent:61613,tcp://two:61613)?randomize=false&maxReconnectAttempts=3';
    await t.rejects(bench.connect(withAbsent), { code: 'unreachable' });
    t.equal(two.frames.length, 34, 'it goes on while a node has not answered');
  });
}

t.test('the client leaves a broker that stops sending heart-beats', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  await bench.broker('two');
  one.connectedHeaders = { 'heart-beat': '500,500' };
  await bench.connect(FAILOVER, { heartBeatMs: 500 });
  for (let i = 0; i < 10; i++) {
    one.session.beat();
    await bench.pass(400);
  }
  t.same(bench.events, ['connected one']);
  await bench.until(() => bench.events.includes('connected two'));
  t.same(bench.events, ['connected one', 'disconnected lost', 'connected two']);
});

t.test('the client skips a node that accepts connections but does not answer', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  await bench.broker('two');
  bench.world.host('one').processes[0]!.pause();
  await bench.connect(FAILOVER, { connectTimeoutMs: 500 });
  t.same(bench.events, ['connected two']);
});
