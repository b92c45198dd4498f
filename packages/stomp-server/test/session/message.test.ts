import t from 'tap';
import { SessionBench } from './support.ts';
import type { StompVersion } from '../../src/codec/index.ts';
import type { DeliverySettings } from './support.ts';

function message(version: StompVersion, mode: string, settings: DeliverySettings): string {
  const destination = settings.destination ?? '/queue/a';
  const bench = SessionBench.connected(version).client('SUBSCRIBE', { id: 's', destination, ack: mode });
  return bench.deliver(settings).written()[0]!;
}

t.test("a MESSAGE has the broker's headers first, and then the sender's headers in order", async () => {
  t.equal(
    message('1.2', 'client-individual', {
      position: 7,
      headerBlock: 'b:1\na:x\\cy\n',
      redelivered: true,
      deliveryCount: 2,
    }),
    [
      'MESSAGE\nmessage-id:7\nsubscription:s\nack:7\ndestination:/queue/a\ncontent-length:5\nredelivered:true',
      'delivery-count:2\ntimestamp:1700000000000\npersistent:true\npriority:4\nb:1\na:x:y\n\nhello',
    ].join('\n'),
  );
});

t.test('a MESSAGE that is not stored has no persistent header', async () => {
  t.equal(
    message('1.2', 'auto', { volatileId: 'v3-9', tag: 4, destination: '/topic/t' }),
    'MESSAGE\nmessage-id:v3-9\nsubscription:s\ndestination:/topic/t\ncontent-length:5\nredelivered:false\ndelivery-count:1\ntimestamp:1700000000000\npriority:4\n\nhello',
  );
});

t.test("a MESSAGE has the sender's timestamp, if there is one, instead of the broker's", async () => {
  const sent = SessionBench.connected('1.2').client('SEND', { destination: '/queue/a', timestamp: '5' }).requests()[0];
  if (sent?.type !== 'send') throw new Error('no SEND');
  const { envelope, headerBlock } = sent.message;
  const shown = message('1.2', 'auto', { position: 3, envelope, headerBlock: Buffer.from(headerBlock).toString() });
  t.same(shown.match(/\ntimestamp:.*/g), ['\ntimestamp:5']);
});

t.test('a MESSAGE has the priority of its SEND, or 4', async () => {
  t.match(message('1.2', 'auto', { position: 3, attributes: { priority: 9 } }), /\npriority:9\n/);
  t.match(message('1.2', 'auto', { position: 3, attributes: { priority: 0 } }), /\npriority:0\n/);
  t.match(message('1.2', 'auto', { position: 3, attributes: { group: 'g' } }), /\npriority:4\n/);
});

t.test('a MESSAGE has the expiry time in expires, except for dead letters', async () => {
  const attributes = { expiresAtMs: 1_800_000_000_000 };
  t.match(message('1.2', 'auto', { position: 3, attributes }), /\nexpires:1800000000000\n/);
  const deadLetter = { reason: 'expired', originalDestination: '/queue/orders' };
  t.notMatch(message('1.2', 'auto', { position: 3, attributes, deadLetter }), /\nexpires:/);
});

t.test('a MESSAGE contains the topic and the scheduled job that it came from', async (t) => {
  const shown = message('1.2', 'auto', { position: 3, topic: '/topic/VirtualTopic.x', schedulePosition: 17 });
  t.match(shown, /\nscheduledJobId:17\noriginal-destination:\/topic\/VirtualTopic.x\n/);
});

t.test('a dead letter contains its reason and its original destination', async () => {
  const deadLetter = { reason: 'rejected', originalDestination: '/queue/orders' };
  const frame = message('1.2', 'auto', { position: 3, deadLetter });
  t.match(frame, /\ndead-letter-reason:rejected\noriginal-destination:\/queue\/orders\n/);
});

t.test('a MESSAGE has a content-length in 1.2, and in older versions only if the SEND had one', async () => {
  const has = (version: StompVersion, envelope: number): boolean =>
    message(version, 'client', { position: 3, envelope }).includes('\ncontent-length:5\n');
  t.same([has('1.2', 2), has('1.1', 2), has('1.0', 2)], [true, false, false]);
  t.same([has('1.2', 6), has('1.1', 6), has('1.0', 6)], [true, true, true]);
});

t.test('a MESSAGE has an ack header only in 1.2', async () => {
  t.match(message('1.2', 'client', { position: 3 }), /\nack:3\.\d+\n/);
  t.notMatch(message('1.1', 'client', { position: 3 }), /\nack:/);
  t.notMatch(message('1.0', 'client', { position: 3 }), /\nack:/);
});

t.test("the headers of a MESSAGE are escaped by the rules of the reader's version", async () => {
  const block = 'k:a\\cb\\\\c\\nd\\re\n';
  t.match(message('1.2', 'client', { position: 3, headerBlock: block }), 'k:a:b\\c\nd\re');
  t.match(message('1.1', 'client', { position: 3, headerBlock: block }), 'k:a:b\\c\nd e');
  t.match(message('1.0', 'client', { position: 3, headerBlock: block }), 'k:a:b\\c d e');
  t.match(message('1.2', 'client', { position: 3, envelope: 0, headerBlock: 'k:a:b\\c\n' }), 'k:a:b\\c');
});
