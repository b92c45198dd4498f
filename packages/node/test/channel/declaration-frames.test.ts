/** The frames with which a node declares something, as version 0.11.0 writes and reads them. */
import { Broker, defaultBrokerOptions, noConsumerAttributes } from '@lockstep/core';
import type { ConsumerRequest, Edge, NodeMessage, Request, SubscriptionOptions } from '@lockstep/core';
import { NetworkReader } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { ChannelFrameWriter } from '../../src/channel/channel-frame-writer.ts';
import { readNodeMessage, writeNodeMessage } from '../../src/channel/message-codec.ts';

const session = 's' as SessionId;
const queue = '/queue/q';
const limits = { ageMs: 1, bytesMax: 2 };
const claim = { type: 'claim', session, token: 1, clientId: 'c' } as const;
const stream = { type: 'declareStream', session, token: 2, destination: queue } as const;
const expiry = { type: 'expireQueue', session, queue, unusedMs: 1500 } as const;
const temporary = '/remote-temp-queue/0123456789012345678901234567890.n-0123456789abcdef-0.b';

function subscribe(destination: string, options: Partial<SubscriptionOptions>, selector = ''): Request {
  return {
    type: 'subscribe',
    session,
    token: 3,
    subscription: 1,
    destination,
    prefetchMessages: 2,
    prefetchBytes: 3,
    attributes: selector === '' ? null : { ...noConsumerAttributes, selector },
    options: { browser: false, noLocal: false, retroactive: false, durableName: null, ...options },
  };
}

/** Each request with the frames that it causes, without their lengths. */
const recorded: Readonly<Record<string, readonly [Request, ...string[]]>> = {
  'a client-id without a login': [
    claim,
    '0701092f636c69656e742f630101000001000000000000000000bff0000000000000bff0000000000000bff00000000000000d6c6f67696e204953204e554c4c0000000000000000',
  ],
  'a client-id with a login': [
    { ...claim, login: "o'ä" },
    '0701092f636c69656e742f630101000001000000000000000000bff0000000000000bff0000000000000bff0000000000000146c6f67696e203d20276f253237254333254134270000000000000000',
  ],
  'a client-id of a guest in a virtual host': [
    { ...claim, isGuest: true, host: 'h' },
    '07010c2f636c69656e7440682f00630101000001000000000000000000bff0000000000000bff0000000000000bff00000000000000d6c6f67696e204953204e554c4c0000000000000000',
  ],
  'a stream': [
    { ...stream, stream: limits },
    '0701102f73747265616d2f2f71756575652f7101010001082f73747265616d2f00093120322066616c736500',
  ],
  'a stream with the scope new': [
    { ...stream, stream: { ...limits, scope: 'new' } },
    '0701102f73747265616d2f2f71756575652f7101010001082f73747265616d2f00093120322066616c736501000000000000000000bff0000000000000bff0000000000000bff00000000000000d73636f7065203d20276e6577270000000000000000',
  ],
  'a stream with the scope none': [
    { ...stream, stream: { ...limits, scope: 'none' } },
    '0701102f73747265616d2f2f71756575652f7101010001082f73747265616d2f00093120322066616c736501000000000000000000bff0000000000000bff0000000000000bff00000000000000e73636f7065203d20276e6f6e65270000000000000000',
  ],
  'an expiry': [
    { ...expiry, onlyIfNew: false },
    '0701102f6578706972792f2f71756575652f7101010001082f6578706972792f00043135303000',
  ],
  'an expiry of a new queue': [
    { ...expiry, onlyIfNew: true },
    '0701102f6578706972792f2f71756575652f7101010001082f6578706972792f00043135303001000000000000000000bff0000000000000bff0000000000000bff00000000000000d73636f7065203d20276e6577270000000000000000',
  ],
  'a temporary name': [
    { type: 'claimTemporary', session, token: 1, destination: temporary, login: 'a' },
    '07011f2f74656d706f726172792f612f6e616d65642d74656d702d71756575652f6e010100010b2f74656d706f726172792f492f72656d6f74652d74656d702d71756575652f303132333435363738393031323334353637383930313233343536373839302e6e2d303132333435363738396162636465662d302e62020a6100',
  ],
  'an owner and its binding': [
    subscribe('/topic/t', { durableName: 'n', owner: 'a', ownerGroups: ['g'] }, 'a = 1'),
    '07010f2f6f776e65722f612f647375622f6e01010001072f647375622f6e055b2267225d016100',
    '0702072f647375622f6e02030001082f746f7069632f740561203d20310001000000000000000000bff0000000000000bff0000000000000bff0000000000000000000000000000000',
  ],
  'an exclusive queue': [
    subscribe(queue, { declares: { isExclusive: true, isAutoDelete: false } }),
    '0701082f71756575652f71020300010b2f6578636c75736976652f000000',
  ],
  'an exclusive auto-delete queue': [
    subscribe(queue, { declares: { isExclusive: true, isAutoDelete: true } }),
    '0701082f71756575652f7102030001172f6578636c75736976652d6175746f2d64656c6574652f000000',
  ],
  'an auto-delete queue, with a selector that reads like a scope': [
    subscribe(queue, { declares: { isExclusive: false, isAutoDelete: true } }, "scope = 'new'"),
    '0701082f71756575652f71020300010d2f6175746f2d64656c6574652f000001000000000000000000bff0000000000000bff0000000000000bff00000000000000d73636f7065203d20276e6577270000000000000000',
  ],
};

function attachedEdge(): Edge {
  const { edge } = new Broker({ ...defaultBrokerOptions, node: 'a', run: 'r', wallMs: () => 1, monotonicMs: () => 1 });
  const attached = { applied: 0, number: 0, windowBytes: 1000, leaseExpired: false, timeMs: 1 };
  edge.handleSequenceOpened('a', 'r', 1, []);
  edge.attach([]);
  edge.handleMasterMessage({ type: 'attached', ...attached }, []);
  edge.takeMessages();
  return edge;
}

function hexOf(message: NodeMessage): string {
  const out = new ChannelFrameWriter();
  writeNodeMessage(out, message);
  return Buffer.concat(out.take()).subarray(4).toString('hex');
}

function read(hex: string): unknown {
  return readNodeMessage(new NetworkReader(Uint8Array.from(Buffer.from(hex, 'hex'))));
}

t.test('the master sees the same login from its own node and over a channel', async (t) => {
  const edge = attachedEdge();
  edge.handle({ ...claim, login: 'a\ud800' }, []);
  const [message] = edge.takeMessages();
  t.match(message, { login: 'a\ufffd' });
  t.same(read(hexOf(message!)), message);
});

t.test('each kind of declaration has the bytes of version 0.11.0', async (t) => {
  for (const [name, [request, ...frames]] of Object.entries(recorded)) {
    const edge = attachedEdge();
    edge.handle(request, []);
    const messages = edge.takeMessages();
    t.strictSame(messages.map(hexOf), frames, name);
    t.strictSame(frames.map(read), messages, `${name} is read as it was sent`);
  }
});

t.test('declarations and subscriptions share their keys, and are reported and ended in one order', async (t) => {
  const edge = attachedEdge();
  const accept = (consumer: number): void =>
    edge.handleMasterMessage({ type: 'subscribed', consumer, refusal: null }, []);
  edge.handle(claim, []);
  accept(1);
  edge.handle(subscribe(queue, {}), []);
  accept(2);
  edge.handle({ ...expiry, onlyIfNew: true }, []);
  edge.attach([]);
  t.strictSame(edge.takeMessages().map(hexOf), [
    '0301000301092f636c69656e742f630101000001000000000000000000bff0000000000000bff0000000000000bff00000000000000d6c6f67696e204953204e554c4c0000000000000000000002082f71756575652f710203000000000003102f6578706972792f2f71756575652f7101010001082f6578706972792f00043135303001000000000000000000bff0000000000000bff0000000000000bff00000000000000d73636f7065203d20276e6577270000000000000000000000',
  ]);
  edge.handle({ type: 'endSession', session, how: 'clean' }, []);
  accept(3);
  edge.flush([]);
  t.strictSame(edge.takeMessages().map(hexOf), ['0801', '0802', '0803']);
});

/** The frame of a `subscribe` with the packed fields as they are: `texts` are `topic`, `selector` and `notFrom`. */
function readPacked(destination: string, texts: readonly string[], selector: string): unknown {
  const [topic = '', boundSelector = '', notFrom = ''] = texts;
  const binding = { kind: 'binding', queue: destination, topic, selector: boundSelector, notFrom } as const;
  const request = { consumer: 1, destination, prefetchMessages: 1, prefetchBytes: 1, window: 0 };
  const attributes = { ...noConsumerAttributes, priority: 5, selector };
  return read(hexOf({ type: 'subscribe', ...request, declaration: texts.length === 0 ? null : binding, attributes }));
}

t.test('packed values that no node writes are read without loss', async (t) => {
  const expiryKey = `/expiry/${queue}`;
  t.hasStrict(readPacked(expiryKey, ['/expiry/', '', '1'], "scope = 'all'"), {
    declaration: { kind: 'expiry', scope: 'any' },
    attributes: { selector: "scope = 'all'" },
  });
  t.hasStrict(readPacked(expiryKey, ['/expiry/', '', '1'], "scope = 'none'"), {
    declaration: { kind: 'expiry', scope: 'none' },
    attributes: { priority: 5, selector: '' },
  });
  t.hasStrict(readPacked(expiryKey, ['/expiry/', '', 'soon'], "scope = 'new'"), {
    declaration: { kind: 'binding', queue: expiryKey, topic: '/expiry/', notFrom: 'soon' },
    attributes: { selector: "scope = 'new'" },
  });
  t.hasStrict(readPacked(queue, [], 'login IS NULL'), { login: undefined, attributes: { selector: 'login IS NULL' } });
});

t.test('claims of a client-id have the same login only if their selectors are the same', async (t) => {
  const selectors = ['', 'login IS NULL', "login = ''", "login = 'a'", "login = '%61'", "login = '%'", 'a', "'"];
  const claims = selectors.map((selector) => readPacked('/client/c', [], selector) as ConsumerRequest);
  t.equal(new Set(claims.map(({ login }) => login)).size, selectors.length);
  for (const { attributes } of claims) t.equal(attributes?.selector, '', 'the master compiles no selector');
});
