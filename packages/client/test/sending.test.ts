import t from 'tap';

import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';

t.test('a send resolves with its receipt, and by default it is persistent and has a duplicate id', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect('tcp://one:61613');
  await bench.run(() => client.send('/queue/a', 'häh', { headers: { kind: 'x:y' } }));
  const [, text] = one.frames;
  t.match(Object.fromEntries(text!.headers()), { persistent: 'true', kind: 'x:y', 'duplicate-id': /^client-\d+$/ });
  t.equal(text!.hasContentLength, false, 'text has no content-length, since ActiveMQ would treat it as bytes');
  await bench.run(() =>
    client.send('/queue/a', Buffer.from('a\0b'), { duplicateId: 'mine', headers: { persistent: false } }),
  );
  const bytes = one.frames[2]!;
  t.match(Object.fromEntries(bytes.headers()), { persistent: 'false', 'duplicate-id': 'mine', 'content-length': '3' });
  await bench.run(() => client.send('/queue/a', 'a\0b', { duplicateId: null }));
  t.same([one.frames[3]!.header('duplicate-id'), Buffer.from(one.frames[3]!.body).toString()], [undefined, 'a\0b']);
  await bench.run(() => client.send('/queue/a', 'unconfirmed', { receipt: false }));
  await bench.run(() => client.close());
  t.same(one.said.slice(-2), ['SEND /queue/a unconfirmed', 'DISCONNECT']);
  t.same(bench.events, ['connected one', 'closed clean']);
  t.equal(await codeOf(client.send('/queue/a', 'late')), 'closed');
});

t.test('a message can be sent with the headers of a received one', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect('tcp://one:61613');
  const headers: ReadonlyMap<string, string> = new Map([
    ['kind', 'x'],
    ['content-length', '2'],
  ]);
  await bench.run(() => client.send('/queue/b', 'häh', { headers }));
  t.match([one.frames[1]!.header('kind'), one.frames[1]!.header('content-length')], ['x', '4']);
});

t.test('after a failover, messages without a receipt are sent again with the same duplicate ids', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const two = await bench.broker('two');
  const client = await bench.connect(FAILOVER);
  one.sendsReceipts = false;
  const sends = ['x', 'y'].map((body) => client.send('/queue/a', body));
  await bench.until(() => one.said.length === 3);
  bench.world.host('one').kill();
  await bench.until(() => !client.isConnected);
  const during = client.send('/queue/a', 'z');
  await bench.run(() => Promise.all([...sends, during]));
  t.same(
    two.said.slice(1),
    ['x', 'y', 'z'].map((body) => `SEND /queue/a ${body}`),
  );
  const ids = (frames: typeof one.frames): unknown[] => frames.map((frame) => frame.header('duplicate-id'));
  t.same(ids(two.frames.slice(1, 3)), ids(one.frames.slice(1)));
  t.same(bench.events, ['connected one', 'disconnected lost', 'connected two']);
});

t.test('an ERROR rejects the send that it names, with the message and advice of the broker', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect(FAILOVER);
  one.sendsReceipts = false;
  const good = client.send('/queue/a', 'good');
  const bad = client.send('/queue/full', 'bad');
  const refused = t.rejects(bad, { code: 'refused', message: 'SEND: the queue is full', advice: 'Consume it.' });
  await bench.until(() => one.said.length === 3);
  const receipt = one.frames[2]!.header('receipt')!;
  one.sendsReceipts = true;
  one.session.refuse(
    { message: 'SEND: the queue is full', 'receipt-id': receipt },
    'SEND: the queue is full\nConsume it.',
  );
  await bench.run(() => refused);
  await bench.run(() => good);
});

t.test('after an ERROR that names no send, the client finds the refused send and repeats the others', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.onFrame = (frame, session) => {
    const isRefused = Buffer.from(frame.body).toString() === 'bad';
    if (isRefused) session.refuse({ message: 'not this one' });
    return isRefused;
  };
  const client = await bench.connect('failover:(tcp://one:61613)');
  const bodies = ['a', 'b', 'bad', 'c', 'd'];
  const codes = await bench.run(() => Promise.all(bodies.map((body) => codeOf(client.send('/queue/a', body)))));
  t.same(codes, ['fine', 'fine', 'refused', 'fine', 'fine']);
  one.forget();
  await bench.run(() => Promise.all(['e', 'f'].map((body) => client.send('/queue/a', body))));
  t.same(one.said, ['SEND /queue/a e', 'SEND /queue/a f'], 'later messages are sent once each');
});

t.test('an ERROR that is not about a send rejects no send', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect('failover:(tcp://one:61613)');
  one.sendsReceipts = false;
  const send = client.send('/queue/a', 'x');
  await bench.until(() => one.said.length === 2);
  one.sendsReceipts = true;
  one.session.refuse({ message: 'this node stops' });
  t.equal(await bench.run(() => codeOf(send)), 'fine');
});

t.test('no send is blamed for an expired token, however often that ends the connection', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = LOCKSTEP;
  one.onFrame = (frame, session) => {
    const isCut = frame.command === 'SEND' && one.sessions.length < 4;
    if (isCut) session.refuse({ message: 'The token of ann has expired: log in again', 'error-code': 'login-expired' });
    return isCut;
  };
  const client = await bench.connect('failover:(tcp://one:61613)');
  t.equal(await bench.run(() => codeOf(client.send('/queue/a', 'x'))), 'fine');
});

t.test('the ERROR for missed heart-beats counts as a lost connection, however often it comes', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.onFrame = (frame, session) => {
    const isCut = frame.command === 'SEND' && one.sessions.length < 4;
    if (isCut) session.refuse({ message: 'No heart-beat for 2000 ms', 'error-code': 'timed-out' });
    return isCut;
  };
  const client = await bench.connect('failover:(tcp://one:61613)');
  t.equal(await bench.run(() => codeOf(client.send('/queue/a', 'x'))), 'fine');
});

t.test('without failover, the client closes when its connection is lost, and reports it', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const advice: string[] = [];
  const client = await bench.connect('tcp://one:61613', {
    onDisconnected: (error) => {
      bench.events.push(`disconnected ${error.code}`);
      advice.push(error.advice);
    },
  });
  one.sendsReceipts = false;
  const send = t.rejects(client.send('/queue/a', 'x'), { code: 'lost', advice: /may have taken effect/ });
  await bench.until(() => one.said.length === 2);
  bench.world.host('one').kill();
  await bench.run(() => send);
  t.same(advice, ['Check the network, and the log of the broker.']);
  t.same(bench.events, ['connected one', 'disconnected lost', 'closed lost']);
  const message = 'the client has closed: connection with one:61613 lost';
  await t.rejects(client.send('/queue/a', 'y'), { code: 'closed', message, cause: { code: 'lost' } });
});

t.test('without failover, an ERROR rejects one send, and the client reconnects to the same broker', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  let refusals = 0;
  one.onFrame = (frame, session) => {
    const isEarly = frame.command === 'CONNECT' && one.sessions.length === 2;
    const isRefused = isEarly || frame.header('destination') === '/nowhere';
    if (isRefused) session.refuse({ message: `refusal ${++refusals}` });
    return isRefused;
  };
  const client = await bench.connect('tcp://one:61613');
  t.equal(await bench.run(() => codeOf(client.send('/nowhere', 'x'))), 'refused');
  t.equal(await bench.run(() => codeOf(client.send('/queue/a', 'y'))), 'fine');
  t.equal(refusals, 3, 'the send, its repetition alone, and a reconnect');
  t.equal(one.said.at(-1), 'SEND /queue/a y');
  bench.world.host('one').kill();
  await bench.until(() => bench.events.includes('closed lost'));
});

t.test('sendAll reads no more messages from its source than its window allows', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect('tcp://one:61613');
  one.sendsReceipts = false;
  let taken = 0;
  function* source(): Generator<string> {
    while (taken < 10) yield `${++taken}`;
  }
  const sending = client.sendAll('/queue/a', source(), { window: 3 });
  await bench.until(() => one.said.length === 4);
  await bench.pass(1000);
  t.equal(taken, 3);
  one.sendsReceipts = true;
  for (const frame of one.frames.slice(1)) one.session.say('RECEIPT', { 'receipt-id': frame.header('receipt')! });
  t.equal(await bench.run(() => sending), 10);
  t.same(
    one.said.slice(1),
    Array.from({ length: 10 }, (_, i) => `SEND /queue/a ${i + 1}`),
  );
});

t.test('sendAll stops at the first refused message, and closes its source', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.onFrame = (frame, session) => {
    const isRefused = Buffer.from(frame.body).toString() === '2';
    if (isRefused) session.refuse({ message: 'no', 'receipt-id': frame.header('receipt')! });
    return isRefused;
  };
  const client = await bench.connect('failover:(tcp://one:61613)');
  let isSourceClosed = false;
  async function* source(): AsyncGenerator<{ body: string }> {
    try {
      for (let i = 1; ; i++) yield { body: `${i}` };
    } finally {
      isSourceClosed = true;
    }
  }
  t.equal(await bench.run(() => codeOf(client.sendAll('/queue/a', source(), { window: 1 }))), 'refused');
  t.ok(isSourceClosed);
});

t.test('sendAll ends after a refused message or an abort, even if its source has no next message', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.onFrame = (frame, session) => {
    const isRefused = Buffer.from(frame.body).toString() === 'bad';
    if (isRefused) session.refuse({ message: 'no', 'receipt-id': frame.header('receipt')! });
    return isRefused;
  };
  const client = await bench.connect('failover:(tcp://one:61613)');
  async function* idle(first: string): AsyncGenerator<string> {
    yield first;
    await new Promise(() => {});
  }
  t.equal(await bench.run(() => codeOf(client.sendAll('/queue/a', idle('bad')))), 'refused');
  one.forget();
  const controller = new AbortController();
  const sending = client.sendAll('/queue/a', idle('good'), { signal: controller.signal });
  await bench.until(() => one.said.includes('SEND /queue/a good'));
  await bench.pass(1000);
  controller.abort(new Error('enough'));
  const aborted = {
    code: 'aborted',
    message: 'the call was aborted; stored messages: 1',
    cause: { message: 'enough' },
  };
  await bench.run(() => t.rejects(sending, aborted));
});

t.test('an abort signal ends the wait for a receipt', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect('tcp://one:61613');
  one.sendsReceipts = false;
  const controller = new AbortController();
  const send = client.send('/queue/a', 'x', { signal: controller.signal });
  await bench.until(() => one.said.length === 2);
  controller.abort(new Error('enough'));
  await t.rejects(send, { code: 'aborted', cause: { message: 'enough' }, advice: /may have taken effect/ });
  const late = client.send('/queue/a', 'y', { signal: controller.signal });
  await t.rejects(late, { code: 'aborted', advice: /had no effect/ });
  await bench.pass(100);
  t.equal(one.said.length, 2, 'the second one was never sent');
});

t.test('a send without a connection rejects after the timeout in the URI', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const client = await bench.connect('failover:(tcp://one:61613)?timeout=3000');
  bench.world.host('one').kill();
  await bench.until(() => !client.isConnected);
  bench.world.host('client').clock.timerDelayMs = 0;
  const fromMs = bench.nowMs;
  await bench.run(() => t.rejects(client.send('/queue/a', 'x'), { code: 'timeout', advice: /had no effect/ }));
  t.equal(Math.round(bench.nowMs - fromMs), 3000);
  await bench.broker('one');
  await bench.until(() => client.isConnected);
  t.equal(await bench.run(() => codeOf(client.send('/queue/a', 'y'))), 'fine', 'the client reconnects later');
});
