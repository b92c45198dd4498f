import { crc32 } from 'node:zlib';

import t from 'tap';
import { SessionBench } from './support.ts';
import type { DeliverySettings, Headers } from './support.ts';

/** The headers with which a client receives the message. */
function received(settings: DeliverySettings, subscribe: Headers = {}, session?: string): Headers {
  const bench = new SessionBench({}, undefined, undefined, session);
  bench.client('CONNECT', { 'accept-version': '1.2', 'client-id': 'c' }).answer().written();
  for (const id of ['s', 't']) bench.client('SUBSCRIBE', { id, destination: '/queue/a', ack: 'client', ...subscribe });
  const [head = ''] = bench.deliver(settings).written()[0]!.split('\n\n');
  const lines = head.split('\n').slice(1);
  return Object.fromEntries(lines.map((line) => line.split(':') as [string, string]));
}

/** What the broker stores of a SEND with these headers. */
function sent(headers: Headers, body = 'hello'): { readonly key: string; readonly stored: DeliverySettings } {
  const [request] = SessionBench.connected('1.2')
    .client('SEND', { ...headers, destination: '/queue/a' }, body)
    .requests();
  if (request?.type !== 'send') throw new Error('the SEND was refused');
  const { attributes, headerBlock } = request.message;
  return {
    key: attributes!.duplicateId,
    stored: { attributes: attributes!, headerBlock: Buffer.from(headerBlock).toString() },
  };
}

t.test('a MESSAGE that is sent back with its headers is new each time, and still shows its id', async (t) => {
  for (const name of ['duplicate-id', '_AMQ_DUPL_ID']) {
    let message = sent({ [name]: 'd' });
    const keys = new Set([message.key]);
    for (let position = 1; position <= 3; position++) {
      const headers = { ...received({ ...message.stored, position }) };
      if (position > 1) delete headers['message-id'];
      t.equal(headers[name], 'd');
      message = sent(headers);
      t.notMatch(message.stored.headerBlock, 'lockstep-');
      keys.add(message.key);
    }
    t.equal(keys.size, 4);
  }
});

t.test('the same copy is a duplicate, also after a redelivery', async (t) => {
  const original = { ...sent({ 'duplicate-id': 'd' }).stored, position: 7 };
  const { key } = sent(received(original));
  t.equal(sent(received({ ...original, redelivered: true, deliveryCount: 2 })).key, key);
  t.not(sent(received(original), 'other').key, key, 'another body is another message');
  t.not(sent(received({ ...original, destination: '/queue/b' })).key, key, 'each queue has its own message');
});

t.test('each plain subscription and each browser has its own copy', async (t) => {
  const original = { ...sent({ 'duplicate-id': 'd' }).stored, position: 7 };
  const topic = { destination: '/topic/a' };
  const cases: [string, DeliverySettings, Headers, number][] = [
    ['plain subscribers', topic, topic, 3],
    ['browsers', { queue: '/queue/a' }, { browser: 'true' }, 3],
    ['consumers of a queue', { queue: '/queue/a' }, {}, 1],
    [
      'consumers of a durable subscription',
      { ...topic, queue: '/dsub/n' },
      { ...topic, 'durable-subscription-name': 'n' },
      1,
    ],
  ];
  const node = 'n'.repeat(255);
  for (const [name, settings, subscribe, count] of cases) {
    const copies = [
      received({ ...original, ...settings }, subscribe, `${node}-0123456789abcdef-1`),
      received({ ...original, ...settings, subscription: 2 }, subscribe, `${node}-0123456789abcdef-1`),
      received({ ...original, ...settings }, subscribe, `${node}-f123456789abcdef-1`),
    ];
    const keys = new Set([...copies, ...copies].map((headers) => sent(headers).key));
    t.equal(keys.size, count, name);
    t.notOk(keys.has('d'));
  }
});

t.test('a duplicate-id that the client has replaced counts alone', async (t) => {
  const headers = received({ ...sent({ 'duplicate-id': 'd' }).stored, position: 7 });
  t.equal(sent({ ...headers, 'duplicate-id': 'invoice-17' }).key, 'invoice-17');
});

t.test('the message of a scheduled job can be sent back', async (t) => {
  t.not(sent(received({ position: 9, schedulePosition: 7, headerBlock: 'duplicate-id:d\n' })).key, 'd');
  t.equal(received({ position: 9, schedulePosition: 7 })['lockstep-copy-of'], undefined);
});

t.test('`lockstep-copy-of` has the checksums that earlier versions write and expect', async (t) => {
  const base36 = (text: string): string => crc32(text).toString(36);
  for (const id of ['grüße', 'x'.repeat(255), ...Array.from({ length: 60 }, (_, i) => `id-${i}`)]) {
    const { stored, key } = sent({ persistent: 'true', 'duplicate-id': id });
    t.match(stored.attributes, { persistence: 'yes' });
    t.equal(key, id);
    t.equal(received({ ...stored, position: 7 })['lockstep-copy-of'], `7-${base36('/queue/a')}-${base36(id)}`);
  }
  t.throws(() => sent({ 'duplicate-id': 'x'.repeat(256) }), /refused/);
});

t.test('ids that differ only in bytes that are not UTF-8 are different, and UTF-8 keeps its key', async (t) => {
  const keyOf = (line: string, encoding: 'latin1' | 'utf8'): string | undefined => {
    const frame = Buffer.from(`SEND\ndestination:/queue/a\n${line}\n\n\0`, encoding);
    const [request] = SessionBench.connected('1.2').bytes(frame).requests();
    return request?.type === 'send' ? request.message.attributes?.duplicateId : undefined;
  };
  const key = keyOf('duplicate-id:order-Müller', 'latin1');
  t.not(keyOf('duplicate-id:order-Möller', 'latin1'), key);
  t.equal(keyOf('_AMQ_DUPL_ID:order-Müller', 'latin1'), key);
  t.equal(keyOf('duplicate-id:order-M\ufffdller', 'utf8'), 'order-M\ufffdller');
});
