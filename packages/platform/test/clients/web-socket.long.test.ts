import { InputBudget } from '@lockstep/kernel';
import { once } from 'node:events';
import type { Socket } from 'node:net';

import t from 'tap';
import type { WebSocket } from 'ws';

import { anyOrigin, openListener, readAll, tcp, testInBothPlaces, webSocket } from './support.ts';

async function received(client: WebSocket): Promise<{ readonly text: string; readonly isBinary: boolean }> {
  const [data, isBinary] = (await once(client, 'message')) as [Buffer, boolean];
  return { text: data.toString('latin1'), isBinary };
}

t.test('a WebSocket can have any path, and gets the highest STOMP subprotocol that it offers', async (t) => {
  const { address } = await openListener(t, { webSocket: anyOrigin() });
  const cases: readonly (readonly [string[], string])[] = [
    [[], ''],
    [['v10.stomp', 'v12.stomp', 'v11.stomp'], 'v12.stomp'],
    [['v11.stomp', 'v10.stomp'], 'v11.stomp'],
    [['mqtt', 'stomp'], 'stomp'],
  ];
  for (const [protocols, agreed] of cases) {
    const client = webSocket(t, address, { protocols, path: '/some/where?x=1' });
    await once(client, 'open');
    t.equal(client.protocol, agreed);
  }
  const other = webSocket(t, address, { protocols: ['mqtt'] });
  const [error] = (await once(other, 'error')) as [Error];
  t.match(error.message, /no subprotocol/i, 'a client that offers only other subprotocols is refused');
});

testInBothPlaces(
  t,
  'STOMP frames can be split and joined in text messages, binary messages and fragments',
  async (t, openListener) => {
    const { address, next } = await openListener(t, { webSocket: anyOrigin() });
    const client = webSocket(t, address);
    await once(client, 'open');
    const accepted = await next();
    client.send('CONN');
    client.send(Buffer.from('ECT\n\n\0SEND\n'));
    client.send('');
    client.send('\n\0', { fin: false });
    client.send('\n', { fin: true });
    await accepted.until(() => accepted.received.length >= 18);
    t.equal(accepted.received, 'CONNECT\n\n\0SEND\n\n\0\n');
  },
);

testInBothPlaces(t, 'a part of a message is a sign of life, and a ping is none', async (t, openListener) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  await once(client, 'open');
  const accepted = await next();
  client.ping();
  await once(client, 'pong');
  client.send('whole');
  await accepted.until(() => accepted.received === 'whole');
  t.equal(accepted.parts, 0);
  client.send('part', { fin: false });
  await accepted.until(() => accepted.parts > 0);
  t.equal(accepted.received, 'whole');
});

testInBothPlaces(t, 'the Close frame has the reason of an end, and follows the output', async (t, openListener) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  await once(client, 'open');
  const [message, closed] = [received(client), once(client, 'close') as Promise<[number, Buffer]>];
  const { connection } = await next();
  connection.writeMessage!([Buffer.from('ERROR')]);
  connection.end('silent');
  const [code, reason] = await closed;
  t.same([(await message).text, code, reason.toString()], ['ERROR', 1001, 'silent']);
});

testInBothPlaces(t, 'a small frame is sent in one piece', async (t, openListener) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  const upgraded = once(client, 'upgrade') as Promise<[{ readonly socket: Socket }]>;
  await once(client, 'open');
  const [{ socket }] = await upgraded;
  const data = once(socket, 'data') as Promise<[Buffer]>;
  (await next()).connection.writeMessage!([Buffer.from('MESSAGE\n'), Buffer.from('\nx\0')]);
  t.same([...(await data)[0].subarray(0, 2)], [0x81, 11], 'final text fragment of 11 bytes (RFC 6455, §5.2)');
});

testInBothPlaces(
  t,
  'a frame is sent as text if it is valid UTF-8, and otherwise as binary',
  async (t, openListener) => {
    const { address, next } = await openListener(t, { webSocket: anyOrigin() });
    const client = webSocket(t, address);
    await once(client, 'open');
    const { connection } = await next();
    const say = async (
      ...chunks: (string | Buffer)[]
    ): Promise<{ readonly text: string; readonly isBinary: boolean }> => {
      const answer = received(client);
      connection.writeMessage!(chunks.map((chunk) => Buffer.from(chunk)));
      return answer;
    };
    t.same(await say('MESSAGE\n\n', 'é\0'), {
      text: Buffer.from('MESSAGE\n\né\0').toString('latin1'),
      isBinary: false,
    });
    t.same(await say('MESSAGE\n\n', Buffer.from([0xff, 0])), { text: 'MESSAGE\n\n\xff\0', isBinary: true });
  },
);

testInBothPlaces(t, 'messages of every form of length arrive whole, as text or binary', async (t, openListener) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  await once(client, 'open');
  const { connection } = await next();
  for (const bytes of [3, 125, 126, 16_384, 16_385, 65_535, 65_536, 2_000_000]) {
    for (const filler of [0x78, 0xff]) {
      const parts = [Buffer.from('M'), Buffer.alloc(bytes - 2, filler), Buffer.from('\0')];
      // The second time, the body has already been checked.
      for (const time of ['first', 'second']) {
        const answer = received(client);
        connection.writeMessage!(parts);
        const { text, isBinary } = await answer;
        const isWhole = text === Buffer.concat(parts).toString('latin1');
        t.same([isWhole, isBinary], [true, filler === 0xff], `${bytes} bytes of ${filler}, the ${time} time`);
      }
    }
  }
});

t.test('clients that get the same chunk each get their own kind of message', async (t) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const peers = [];
  for (const greeting of ['x', 'x', Buffer.from('x'), 'x']) {
    const client = webSocket(t, address);
    await once(client, 'open');
    const accepted = await next();
    client.send(greeting);
    await accepted.until(() => accepted.received === 'x');
    peers.push({ answer: received(client), connection: accepted.connection });
  }
  const chunk = Buffer.from('shared');
  for (const { connection } of peers) connection.writeMessage!([chunk]);
  t.same(
    peers.map(({ connection }) => [connection.sentBytes, connection.bufferedBytes]),
    peers.map(() => [6, 0]),
    'a message that the operating system takes at once counts as sent at once',
  );
  t.same(
    await Promise.all(peers.map(async ({ answer }) => answer)),
    [false, false, true, false].map((isBinary) => ({ text: 'shared', isBinary })),
  );
  t.equal(peers[0]!.connection.sentBytes, 6, 'and only once');
});

testInBothPlaces(t, 'a client that sends binary messages gets binary messages', async (t, openListener) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  await once(client, 'open');
  const accepted = await next();
  client.send(Buffer.from('x'));
  await accepted.until(() => accepted.received === 'x');
  const answer = received(client);
  accepted.connection.write(Buffer.from('plain'));
  t.same(await answer, { text: 'plain', isBinary: true });
});

testInBothPlaces(t, 'a Close ends the input after all earlier messages', async (t, openListener) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  await once(client, 'open');
  const accepted = await next();
  accepted.onData = () => accepted.connection.pause();
  const below = rawSocket(client);
  below.cork();
  client.send('one');
  client.send('two');
  client.close(1000);
  below.uncork();
  await accepted.until(() => accepted.chunks.length > 0);
  t.equal(accepted.chunks.length, 1, 'a paused connection gets no second chunk');
  t.notOk(accepted.ended);
  accepted.onData = () => {};
  accepted.connection.resume();
  await accepted.until(() => accepted.ended);
  t.equal(accepted.received, 'onetwo');
  t.notOk(accepted.closed, 'this side is still open');
  accepted.connection.end();
  await accepted.until(() => accepted.closed);
  t.equal(accepted.error, null);
});

testInBothPlaces(
  t,
  'ending a connection sends all written data and Close 1000, and still reads the input',
  async (t, openListener) => {
    const { address, next } = await openListener(t, { webSocket: anyOrigin() });
    const client = webSocket(t, address);
    await once(client, 'open');
    const accepted = await next();
    const got: string[] = [];
    client.on('message', (data: Buffer) => got.push(data.toString()));
    const closed = once(client, 'close');
    accepted.connection.write(Buffer.from('ERROR'));
    accepted.connection.end();
    client.send('late');
    const [code] = (await closed) as [number];
    await accepted.until(() => accepted.closed);
    t.same(got, ['ERROR']);
    t.equal(code, 1000);
    t.equal(accepted.received, 'late');
    t.equal(accepted.error, null);
  },
);

testInBothPlaces(
  t,
  'a client that does not read causes back-pressure, and can be disconnected',
  async (t, openListener) => {
    const { address, next } = await openListener(t, { webSocket: anyOrigin() });
    const client = webSocket(t, address);
    await once(client, 'open');
    const accepted = await next();
    client.pause();
    const chunk = Buffer.alloc(1 << 20, 0x78);
    let roomy = true;
    for (let i = 0; i < 64; i += 1) roomy = accepted.connection.write(chunk) && roomy;
    t.notOk(roomy);
    t.ok(accepted.connection.bufferedBytes > 1 << 20);
    client.resume();
    await accepted.until(() => accepted.drains > 0);
    client.pause();
    accepted.connection.destroy();
    await accepted.until(() => accepted.closed);
  },
);

t.test('pings are answered, and are not part of the input', async (t) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  await once(client, 'open');
  const accepted = await next();
  client.ping('p');
  const [data] = (await once(client, 'pong')) as [Buffer];
  t.equal(data.toString(), 'p');
  t.equal(accepted.received, '');
});

testInBothPlaces(t, 'pages of other origins are refused with status 403', async (t, openListener) => {
  const origins = ['http://good.example'];
  const made = await openListener(t, { webSocket: { origins, anonymous: false, messageBytesMax: 1000 } });
  const bad = webSocket(t, made.address, { origin: 'http://bad.example' });
  const [error] = (await once(bad, 'error')) as [Error];
  t.match(error.message, /403/);
  t.match(await made.refusal(), /pages of http:\/\/bad\.example are not allowed/);
  for (const origin of ['http://good.example', undefined]) {
    const good = webSocket(t, made.address, origin === undefined ? {} : { origin });
    await once(good, 'open');
  }
  await made.next();
  await made.next();
  t.equal(made.accepted.length, 2);
});

testInBothPlaces(t, 'by default, pages of any origin can connect once there are users', async (t, openListener) => {
  const made = await openListener(t, { webSocket: { origins: null, anonymous: false, messageBytesMax: 1000 } });
  const [error] = (await once(webSocket(t, made.address, { origin: 'http://app.example' }), 'error')) as [Error];
  t.match(error.message, /403/);
  made.network.update({ tls: null, hasUsers: true });
  await once(webSocket(t, made.address, { origin: 'http://app.example' }), 'open');
});

t.test('an HTTP request without an upgrade gets status 426, and other protocols are refused', async (t) => {
  const made = await openListener(t, { webSocket: anyOrigin() });
  const browser = await tcp(t, made.address);
  const page = readAll(browser);
  browser.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
  t.match(await page, /^HTTP\/1\.1 426 [^]*This port serves STOMP over WebSocket\./);
  const stomp = await tcp(t, made.address);
  const nothing = readAll(stomp);
  stomp.write('CONNECT\naccept-version:1.2\n\n\0');
  await nothing;
  t.match(await made.refusal(), /without a WebSocket upgrade/);
  t.match(await made.refusal(), /does not use HTTP/);
  t.equal(made.accepted.length, 0);
});

testInBothPlaces(t, 'an invalid message closes the connection with the code for its error', async (t, openListener) => {
  const made = await openListener(t, { webSocket: anyOrigin(10_000) });
  const cases: readonly (readonly [string, number, (client: WebSocket) => void])[] = [
    ['too long', 1009, (client) => client.send(Buffer.alloc(10_001))],
    ['too many fragments', 1008, (client) => Array.from({ length: 16_385 }, () => client.send('', { fin: false }))],
    ['not UTF-8', 1007, (client) => client.send(Buffer.from([0xff, 0xfe]), { binary: false })],
    ['not masked', 1002, (client) => rawSocket(client).write(Buffer.from([0x82, 1, 0x78]))],
    ['a reserved opcode', 1002, (client) => rawSocket(client).write(Buffer.from([0x83, 0x80, 0, 0, 0, 0]))],
  ];
  for (const [name, expected, send] of cases) {
    const client = webSocket(t, made.address);
    await once(client, 'open');
    const accepted = await made.next();
    client.send('before');
    send(client);
    const [code, reason] = (await once(client, 'close')) as [number, Buffer];
    t.equal(code, expected, name);
    t.ok(reason.length > 0, 'the Close frame has a reason');
    await accepted.until(() => accepted.closed);
    t.equal(accepted.received, 'before');
    t.not(accepted.error, null);
  }
});

testInBothPlaces(
  t,
  'a receiver can answer a message above the limit before the connection closes',
  async (t, openListener) => {
    const { address, next } = await openListener(t, { webSocket: anyOrigin(10_000) });
    const client = webSocket(t, address);
    await once(client, 'open');
    const accepted = await next();
    accepted.onTooLong = () => {};
    accepted.onData = () => accepted.connection.pause();
    const answer = received(client);
    const below = rawSocket(client);
    below.cork();
    client.send('one');
    client.send('two');
    client.send(Buffer.alloc(10_001));
    below.uncork();
    await accepted.until(() => accepted.chunks.length > 0);
    t.notOk(accepted.hasTooLong);
    accepted.onData = () => {};
    accepted.connection.resume();
    await accepted.until(() => accepted.hasTooLong);
    t.equal(accepted.received, 'onetwo');
    const closed = once(client, 'close');
    accepted.connection.write(Buffer.from('ERROR'));
    accepted.connection.end();
    t.match(await answer, { text: 'ERROR' });
    t.equal(((await closed) as [number])[0], 1009);
  },
);

/** Returns the TCP socket of a WebSocket client. */
function rawSocket(client: WebSocket): Socket {
  return (client as unknown as { _socket: Socket })._socket;
}

testInBothPlaces(
  t,
  'an incomplete message above the budget of the node ends only its own connection',
  async (t, openListener) => {
    const budget = new InputBudget(1_000_000);
    const made = await openListener(t, { webSocket: anyOrigin(100_000_000) }, budget);
    const good = webSocket(t, made.address);
    await once(good, 'open');
    const acceptedGood = await made.next();
    const greedy = webSocket(t, made.address);
    await once(greedy, 'open');
    const acceptedGreedy = await made.next();
    greedy.send(Buffer.alloc(600_000), { fin: false });
    good.send('still here');
    await acceptedGood.until(() => acceptedGood.received === 'still here');
    greedy.send(Buffer.alloc(600_000), { fin: false });
    const [code] = (await once(greedy, 'close')) as [number];
    t.equal(code, 1013);
    await acceptedGreedy.until(() => acceptedGreedy.closed);
    t.match(acceptedGreedy.error?.message, /half-sent/);
    t.equal(budget.used, 0, 'the budget is free again');
    good.send(Buffer.alloc(900_000, 0x78));
    await acceptedGood.until(() => acceptedGood.received.length === 900_010);
    t.equal(budget.used, 0);
  },
);

testInBothPlaces(t, 'a client that disconnects without a Close ends its input', async (t, openListener) => {
  const { address, next } = await openListener(t, { webSocket: anyOrigin() });
  const client = webSocket(t, address);
  await once(client, 'open');
  const accepted = await next();
  client.send('last');
  await accepted.until(() => accepted.received === 'last');
  client.terminate();
  await accepted.until(() => accepted.ended || accepted.closed);
  accepted.connection.end();
  await accepted.until(() => accepted.closed);
});

testInBothPlaces(
  t,
  'a client that sends pings without reading the answers is disconnected',
  async (t, openListener) => {
    const made = await openListener(t, { webSocket: anyOrigin() });
    const socket = await tcp(t, made.address);
    socket.pause();
    const upgrade = [
      'GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n',
      'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n',
    ];
    socket.write(upgrade.join(''));
    const accepted = await made.next();
    const ping = Buffer.concat([Buffer.from([0x89, 0x80 | 125, 0, 0, 0, 0]), Buffer.alloc(125)]);
    const flood = Buffer.concat(Array.from({ length: 10_000 }, () => ping));
    for (let i = 0; i < 10; i += 1) socket.write(flood);
    await accepted.until(() => accepted.ended || accepted.closed);
    accepted.connection.end();
    await accepted.until(() => accepted.closed);
    t.ok(accepted.connection.bufferedBytes < 1_000_000);
  },
);

const largeSend = Buffer.from(`SEND\ndestination:/queue/a\ncontent-length:600000\n\n${'x'.repeat(600_000)}\0`);

for (const fragmentBytes of [largeSend.length, 300_000, 20_000]) {
  const name = `a large message in fragments of ${fragmentBytes} bytes waits for the budget, and counts as arriving`;
  testInBothPlaces(t, name, async (t, openListener) => {
    const budget = new InputBudget(1_000_000);
    const made = await openListener(t, { webSocket: anyOrigin() }, budget);
    const client = webSocket(t, made.address);
    await once(client, 'open');
    const accepted = await made.next();
    accepted.connection.limitMessageWait!(Infinity);
    // When the client has this message, a client thread has also received the limit.
    accepted.connection.write(Buffer.from('go'));
    await received(client);
    budget.reserve(900_000);
    for (let at = 0; at < largeSend.length; at += fragmentBytes)
      client.send(largeSend.subarray(at, at + fragmentBytes), { fin: at + fragmentBytes >= largeSend.length });
    await accepted.until(() => accepted.parts >= 15 || accepted.closed);
    t.same([accepted.chunks.length, budget.used, budget.refused], [0, 900_000, 0]);
    budget.release(900_000);
    await accepted.until(() => accepted.chunks.length > 0 || accepted.closed);
    t.same([accepted.received.length, budget.used], [largeSend.length, 0]);
  });
}
