import { noAttributes } from '@lockstep/core';
import type { ForwardedMessage, SeriesId } from '@lockstep/core';
import { LinkConnection } from '@lockstep/federation';
import type { LinkMessage } from '@lockstep/federation';
import { FakeConnection, fc } from '@lockstep/testkit';
import t from 'tap';

type Message = LinkMessage<ForwardedMessage>;

/** `fc.record` for objects with the usual prototype. */
const objectOf = <T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> =>
  fc.record(model, { noNullPrototype: true }) as fc.Arbitrary<T>;

const id = fc.stringMatching(/^[A-Za-z0-9._-]{1,20}$/);
const natural = fc.maxSafeNat();
const text = fc.string({ unit: 'binary', maxLength: 20 });
/** Headers cannot contain NUL, so the generated names of destinations and links have none. */
const name = text.map((one) => one.replaceAll('\0', ''));
const list = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 4 });
const series: fc.Arbitrary<SeriesId> = objectOf({ broker: id, link: name, incarnation: natural, opened: natural });
const refused = list(
  objectOf({ number: natural, reason: fc.constantFrom('gone' as const, 'message' as const, 'destination' as const) }),
);
const progress = objectOf({ id: series, received: natural, ended: fc.boolean(), refused });
const demand = { credit: fc.option(natural), durable: fc.boolean(), selectors: fc.option(list(text)) };
const filter = objectOf({ include: list(text), exclude: list(text) });
const general = { filters: list(filter), links: list(objectOf({ peer: id, filter, ttl: natural })) };
const want = fc.oneof(objectOf(demand), objectOf({ ...demand, except: list(text), ...general }));
const route = objectOf({
  destination: text,
  want: fc.option(want),
  since: fc.tuple(natural, natural, natural),
  path: fc.array(id, { minLength: 1, maxLength: 3 }),
});
/** Stored header blocks with the escaping of each STOMP version, and the same blocks with that of STOMP 1.2. */
const blocks = fc.constantFrom<readonly [number, string, string]>(
  [2, 'type:order\nodd\\cname:a\\\\b\\n\n', 'type:order\nodd\\cname:a\\\\b\\n\n'],
  [0, 'url:http://a:1\nback:a\\b\n', 'url:http\\c//a\\c1\nback:a\\\\b\n'],
  [1, 'one:1\none:2\n', 'one:1\none:2\n'],
  [2, '', ''],
  [2, 'original-destination:own\n', 'original-destination:own\n'],
);
const carried = objectOf({
  block: blocks,
  destination: fc.constantFrom('/queue/a', '/topic/prices:x', '/remote-temp-queue/b-1.lyon.1', '/queue/ä\n'),
  timestampMs: natural,
  isCounted: fc.boolean(),
  body: fc.uint8Array({ maxLength: 40 }),
  attributes: fc.option(fc.constant({ ...noAttributes, priority: 7, group: 'g:ä', expiresAtMs: 12 })),
  path: list(id),
  origin: fc.constantFrom('', 'paris/17'),
  deliveries: fc.constantFrom(0, 1, 17),
  redelivered: fc.boolean(),
  deadLetter: fc.option(fc.constant({ reason: 'expired', originalDestination: '/queue/a:ä\n' })),
  home: fc.option(
    fc.record({ broker: id, queue: fc.constant('/dsub/a b:ä'), topic: fc.constantFrom(null, '/topic/t u') }),
  ),
  to: list(fc.tuple(id, fc.maxSafeNat())),
}).map(({ block: [version, given, expected], isCounted, ...rest }) => {
  const bits = isCounted ? 4 : 0;
  const made: ForwardedMessage = {
    ...rest,
    home: rest.deadLetter && rest.home && { ...rest.home },
    envelope: version | bits,
    headerBlock: Buffer.from(given),
  };
  return { made, expected: { ...made, envelope: 2 | bits, headerBlock: Buffer.from(expected) } };
});

const control: fc.Arbitrary<Message> = fc.oneof(
  objectOf({ type: fc.constant('closeCredit' as const), creditKeys: list(text) }),
  objectOf({
    type: fc.constant('hello' as const),
    broker: id,
    incarnation: natural,
    link: text,
    sends: fc.boolean(),
    takes: fc.boolean(),
    takesGaps: fc.constant(true as const),
    takesTimes: fc.constant(true as const),
    networkTtl: fc.integer({ min: 1 }),
    bytesPerSecondMax: fc.integer({ min: 1 }),
    messageBytesMax: fc.integer({ min: 1 }),
    formerClaims: objectOf({
      broker: id,
      queues: list(fc.tuple(text, objectOf({ priority: fc.integer(), sinceMs: natural }))),
    }),
  }),
  objectOf({
    type: fc.constant('hello' as const),
    broker: id,
    incarnation: natural,
    link: text,
    sends: fc.boolean(),
    takes: fc.boolean(),
  }),
  objectOf({
    type: fc.constant('grant' as const),
    limits: list(fc.tuple(text, fc.oneof(natural, fc.constant(Infinity)))),
  }),
  objectOf({ type: fc.constantFrom('begin' as const, 'end' as const), series }),
  objectOf({ type: fc.constantFrom('begin' as const, 'end' as const), series, laterIncarnation: natural }),
  objectOf({ type: fc.constant('progress' as const), progress }),
  objectOf({ type: fc.constant('taken' as const), upTo: natural, refused }),
  objectOf({ type: fc.constant('ended' as const), series, progress }),
  objectOf({
    type: fc.constant('gap' as const),
    broker: id,
    topics: list(text),
    firstMs: natural,
    lastMs: natural,
    hops: natural,
  }),
  objectOf({ type: fc.constant('locate' as const), series, number: natural }),
  objectOf({
    type: fc.constant('located' as const),
    series,
    number: natural,
    id: fc.option(natural),
  }),
);

/** Two link connections, of which the second receives what the first sends. */
function pair(): {
  send: (messages: readonly Message[], pieceBytes: number) => void;
  received: Message[];
  lost: string[];
} {
  const [near, far] = [new FakeConnection(), new FakeConnection()];
  const [received, lost]: [Message[], string[]] = [[], []];
  let isMore = false;
  const from = new LinkConnection(near, 'SEND', { message() {}, more() {}, lost() {} });
  const to = new LinkConnection(far, 'MESSAGE', {
    message: (message) => received.push(message),
    more: () => (isMore = true),
    lost: (reason) => lost.push(reason),
  });
  const send = (messages: readonly Message[], pieceBytes: number): void => {
    for (const message of messages) from.send(message);
    from.flush();
    far.receive(near.take(), pieceBytes);
    while (isMore) {
      isMore = false;
      to.pull();
    }
  };
  return { send, received, lost };
}

function plain(message: Message): unknown {
  if (message.type !== 'handOver' && message.type !== 'pass') return message;
  const { headerBlock, body, ...rest } = message.message;
  const bytes = { headerBlock: Buffer.from(headerBlock).toString('latin1'), body: [...body] };
  return { ...message, message: { ...rest, ...bytes } };
}

t.test('control messages of a link arrive unchanged, however their bytes are split', async (t) => {
  await fc.assert(
    fc.property(fc.array(control, { maxLength: 5 }), fc.integer({ min: 1, max: 200 }), (messages, pieceBytes) => {
      const { send, received, lost } = pair();
      send(messages, pieceBytes);
      t.strictSame(lost, []);
      t.strictSame(received, messages);
      return received.length === messages.length;
    }),
  );
});

t.test('messages have the names on the wire that all versions know', async (t) => {
  const connection = new FakeConnection();
  const link = new LinkConnection(connection, 'SEND', { message() {}, more() {}, lost() {} });
  const id = (await fc.sample(series, { numRuns: 1 }))[0]!;
  link.send({ type: 'progress', progress: { id, received: 1, ended: false, refused: [] } });
  link.send({ type: 'closeCredit', creditKeys: ['/queue/q'] });
  link.send({ type: 'hello', broker: 'a', incarnation: 1, link: 'l', sends: true, takes: true });
  link.flush();
  const wire = Buffer.from(connection.take()).toString();
  t.match(wire, '{"type":"begun","progress":');
  t.match(wire, '{"type":"closeAccounts","accounts":["/queue/q"]}');
  for (const ability of ['locates', 'closesAccounts', 'takesParts', 'knowsCollectors', 'holdsLanes', 'sharesLanes'])
    t.match(wire, `"${ability}":true`);
});

t.test('a link preserves body, time and attributes of messages from every STOMP version', async (t) => {
  const about = { series, number: natural, settled: natural, creditKey: fc.option(name) };
  await fc.assert(
    fc.property(carried, objectOf(about), fc.boolean(), ({ made, expected }, numbers, isKept) => {
      const { send, received } = pair();
      const message = (one: ForwardedMessage): Message =>
        isKept
          ? { type: 'handOver', ...numbers, message: one }
          : { type: 'pass', creditKey: numbers.creditKey, message: one };
      send([message(made)], 37);
      t.strictSame(received.map(plain), [plain(message(expected))]);
      return received.length === 1;
    }),
  );
});

t.test('a large batch of link messages is processed in parts, completely and in order', async (t) => {
  const { send, received } = pair();
  const messages = Array.from({ length: 500 }, (_, upTo): Message => ({ type: 'taken', upTo, refused: [] }));
  send(messages, 1_000_000);
  t.strictSame(received, messages);
});

t.test('an announcement of demand arrives with all its routes', async (t) => {
  const brokers = objectOf({ broker: id, set: list(route), unset: list(text) });
  await fc.assert(
    fc.property(fc.boolean(), list(brokers), (whole, given) => {
      const { send, received } = pair();
      send([{ type: 'demand', announcement: { isComplete: whole, brokers: given } }], 64);
      const [message] = received;
      if (message?.type !== 'demand') return false;
      const sorted = (routes: readonly unknown[]): string[] => routes.map((one) => JSON.stringify(one)).toSorted();
      t.strictSame(
        message.announcement.brokers.map((one) => ({ ...one, set: sorted(one.set) })),
        given.map((one) => ({
          ...one,
          set: sorted(one.set.map(({ destination, want, since, path }) => ({ destination, want, since, path }))),
        })),
      );
      return message.announcement.isComplete === whole;
    }),
  );
});

t.test('each large part of an announcement takes a turn of its own', async (t) => {
  const [near, far] = [new FakeConnection(), new FakeConnection()];
  const events: unknown[] = [];
  const from = new LinkConnection(near, 'SEND', { message() {}, more() {}, lost() {} });
  const to = new LinkConnection(far, 'MESSAGE', {
    message: (message) => events.push(message.type === 'demand' && message.announcement.isLastPart === true),
    more: (isLarge) => events.push(isLarge ? 'shared turn' : 'turn'),
    lost() {},
  });
  const brokers = [{ broker: 'b', set: [], unset: Array.from({ length: 5000 }, (_, i) => `/queue/q.${i}`) }];
  for (const isLastPart of [false, true])
    from.send({ type: 'demand', announcement: { isComplete: false, isLastPart, brokers } });
  from.flush();
  far.receive(near.take(), Infinity);
  for (let i = 0; i < 3; i++) to.pull();
  t.same(events, ['shared turn', false, 'turn', 'shared turn', true, 'turn']);
});

t.test('an invalid link message ends the connection with an ERROR', async (t) => {
  const gapIn = (topics: readonly string[]): string =>
    `SEND\ndestination:/link\n\n${JSON.stringify({ type: 'gap', broker: 'b', topics, firstMs: 0, lastMs: 0, hops: 1 })}\0`;
  const frames = {
    'a gap in too many topics': gapIn(Array.from({ length: 101 }, () => '/topic/t')),
    'a gap with a long name': gapIn([`/topic/${'t'.repeat(3000)}`]),
    'invalid JSON': 'SEND\ndestination:/link\n\n{\0',
    'an unknown type': 'SEND\ndestination:/link\n\n{"type":"hallo"}\0',
    'a negative number': 'SEND\ndestination:/link\n\n{"type":"taken","upTo":-1,"refused":[]}\0',
    'a message without a time': 'SEND\ndestination:/queue/a\nlockstep-number:17\n\nx\0',
    'invalid STOMP': 'HELLO\n\n\0',
  };
  for (const [name, frame] of Object.entries(frames)) {
    const connection = new FakeConnection();
    const lost: string[] = [];
    new LinkConnection(connection, 'MESSAGE', {
      message: () => t.fail(name),
      more() {},
      lost: (reason) => lost.push(reason),
    });
    connection.receive(Buffer.from(frame));
    t.equal(lost.length, 1, name);
    t.ok(connection.ended);
    const answer = Buffer.from(connection.take()).toString();
    t.match(answer, /^ERROR\nmessage:the remote broker sent/);
    t.equal(/receipt-id:(\d+)/.exec(answer)?.[1], name.includes('time') ? '17' : undefined);
  }
});

t.test('the sender learns whose reason an ERROR gives, and which transfer could not be read', async (t) => {
  const connection = new FakeConnection();
  const lost: unknown[] = [];
  new LinkConnection(connection, 'SEND', {
    message() {},
    more() {},
    lost: (reason, refused) => lost.push([reason, refused]),
  });
  connection.receive(Buffer.from('ERROR\nmessage:no\nreceipt-id:17\n\n\0'));
  connection.break();
  t.strictSame(lost, [['the remote broker says: no', 17]]);
});

t.test('an announcement that is too large for the heap is refused unread', async (t) => {
  const connection = new FakeConnection();
  const events: string[] = [];
  new LinkConnection(
    connection,
    'MESSAGE',
    { message: ({ type }) => events.push(type), more() {}, lost: (reason) => events.push(reason) },
    10_000,
  );
  for (const count of [100, 200]) {
    const brokers = [{ broker: 'a', ways: [], unset: Array.from({ length: count }, () => '/queue/q') }];
    const body = JSON.stringify({ type: 'demand', advert: { whole: false, brokers } });
    connection.receive(Buffer.from(`SEND\ndestination:/link\n\n${body}\0`));
  }
  t.match(events, ['demand', /share of the heap/]);
});
