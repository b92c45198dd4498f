// Each alias of a header has the same effect as its first name, and the effect can be seen. A new header or alias needs a sample here.
import { crc32 } from 'node:zlib';

import t from 'tap';
import { clientFrames } from '../src/headers/reference.ts';
import { groupHeaders, routingHeaders, sendHeaders } from '../src/headers/send-headers.ts';
import { durableHeaders, subscribeHeaders } from '../src/headers/subscribe-headers.ts';
import { nackHeaders } from '../src/headers/settle-headers.ts';
import { SessionBench } from './session/support.ts';
import type { HeaderTable } from '../src/headers/header-rule.ts';
import type { Headers } from './session/support.ts';

/** A value of the header, and other headers without which it has no effect. */
type Sample = readonly [value: string, others?: Headers];
type Samples<Table> = { readonly [Key in keyof Table]: Sample };

const queue = { destination: '/queue/a' };
const topic = { destination: '/topic/a' };
const named = { id: 's', ...topic };
const kept = { 'auto-delete': 'false', ...named };

const subscribe: Samples<typeof subscribeHeaders & typeof routingHeaders> = {
  ackMode: ['client', { 'prefetch-count': '0' }],
  prefetchCount: ['7'],
  windowBytes: ['0'],
  pull: ['0'],
  selector: ['a = 1'],
  isSelectorTyped: ['true', { selector: 'a = 1' }],
  isBrowser: ['true'],
  priority: ['3'],
  isExclusiveConsumer: ['true'],
  isExclusiveQueue: ['true'],
  isNoLocal: ['true', topic],
  isRetroactive: ['true', topic],
  pendingMessagesMax: ['5', topic],
  ackTimeoutMs: ['5'],
  isAckAutomatic: ['true'],
  maxDeliveries: ['5'],
  redeliveryDelayMs: ['5'],
  redeliveryBackoff: ['2'],
  isWorker: ['true', { 'max-deliveries': '1' }],
  queueType: ['stream'],
  routing: ['MULTICAST', { destination: 'a' }],
};

const durable: Samples<typeof durableHeaders> = {
  subscriptionName: ['x', named],
  queueName: ['x', { durable: 'true', ...kept }],
  isDurable: ['true', kept],
  isPersistent: ['true', kept],
  isDeletedWhenUnused: ['false', { durable: 'true', ...named }],
};

const send: Samples<typeof sendHeaders & typeof groupHeaders & typeof routingHeaders> = {
  isPersistent: ['false'],
  priority: ['9'],
  expiresAtMs: ['99'],
  ttlMs: ['5'],
  expirationMs: ['5'],
  delayMs: ['5'],
  dueAtMs: ['5'],
  periodMs: ['5', { AMQ_SCHEDULED_REPEAT: '3' }],
  repeat: ['3', { AMQ_SCHEDULED_PERIOD: '5' }],
  cron: ['* * * * *'],
  scheduleName: ['n', { AMQ_SCHEDULED_PERIOD: '5' }],
  timeZone: ['Asia/Tokyo', { 'lockstep-schedule': 'n', AMQ_SCHEDULED_CRON: '* * * * *' }],
  removedSchedule: ['n'],
  group: ['g'],
  groupSequence: ['-1', { JMSXGroupID: 'g' }],
  duplicateId: ['d'],
  copyOf: [`1-q-${crc32('d').toString(36)}`, { 'duplicate-id': 'd' }],
  routing: ['MULTICAST', { destination: 'a' }],
};

const nack: Samples<typeof nackHeaders> = {
  action: ['discard'],
  delayMs: ['5', { action: 'delay' }],
  isRequeued: ['false'],
  error: ['failed'],
};

/** The requests to the broker and the frames to the client, without the sender's own header lines. */
function outcome(command: 'SUBSCRIBE' | 'UNSUBSCRIBE' | 'SEND' | 'NACK', headers: Headers): unknown {
  const bench = new SessionBench().client('CONNECT', { 'accept-version': '1.2', 'client-id': 'c' }).answer();
  if (command === 'UNSUBSCRIBE') bench.client('SUBSCRIBE', named);
  if (command === 'NACK') {
    bench.client('SUBSCRIBE', { id: 's', ack: 'client-individual', ...queue }).deliver({ position: 11 });
  }
  bench.answer().written();
  const own = { SUBSCRIBE: { id: 's', ...queue }, UNSUBSCRIBE: { id: 's' }, SEND: queue, NACK: { id: '11' } }[command];
  const requests = bench.client(command, { ...own, ...headers }).requests();
  if ('max-deliveries' in headers) bench.answer().deliver({ position: 11 });
  const asked = requests.map((request) =>
    request.type === 'send'
      ? { ...request, message: request.message.attributes }
      : // An error repeats the client's own name for the header.
        { ...request, refusalAsReader: 'refusalAsReader' in request },
  );
  return [asked, bench.written()];
}

const tested = new Set<string>();

for (const [command, table, samples] of [
  ['SUBSCRIBE', { ...subscribeHeaders, ...routingHeaders }, subscribe],
  ['SUBSCRIBE', durableHeaders, durable],
  ['UNSUBSCRIBE', durableHeaders, durable],
  ['SEND', { ...sendHeaders, ...groupHeaders, ...routingHeaders }, send],
  ['NACK', nackHeaders, nack],
] as const) {
  t.test(`aliases of ${command} headers have the same effect: ${Object.keys(table).join(', ')}`, async (t) => {
    for (const [key, { names }] of Object.entries<HeaderTable<Record<string, unknown>>[string]>(table)) {
      const [value, others = {}] = (samples as Record<string, Sample>)[key]!;
      const without = outcome(command, others);
      const expected = outcome(command, { ...others, [names[0]!]: value });
      // UNSUBSCRIBE ends a durable subscription whatever `auto-delete` says.
      if (command !== 'UNSUBSCRIBE' || names[0] !== 'auto-delete')
        t.notSame(expected, without, `${names[0]} has an effect`);
      for (const name of names) {
        t.same(outcome(command, { ...others, [name]: value }), expected, name);
        tested.add(`${command} ${name}`);
      }
    }
  });
}

t.test('the samples cover every header that has an alias', async (t) => {
  for (const [frame, headers] of clientFrames) {
    for (const { names } of headers)
      for (const name of names.length > 1 ? names : []) t.ok(tested.has(`${frame} ${name}`), `${frame} ${name}`);
  }
});
