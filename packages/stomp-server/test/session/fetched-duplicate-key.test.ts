import t from 'tap';

import { fetchedDuplicateKey } from '../../src/relay.ts';

function keyOf(changes: Readonly<Record<string, string>>, lines = 'a:1\nb:2\n', body = 'body'): string {
  const headers: Record<string, string> = { 'message-id': 'ID:mq:1:1:1:1', timestamp: '1000', ...changes };
  return fetchedDuplicateKey({ header: (name) => headers[name], body: Buffer.from(body) }, Buffer.from(lines));
}

t.test('only the deliveries of one message from ActiveMQ have the same key', (t) => {
  t.equal(keyOf({ redelivered: 'true', ack: '7' }, 'b:2\na:1\n'), keyOf({}));
  const keys = [
    keyOf({}),
    keyOf({ 'message-id': 'ID:mq:1:1:1:2' }),
    keyOf({ timestamp: '1001' }),
    keyOf({ expires: '2000' }),
    keyOf({ 'original-destination': '/queue/ActiveMQ.DLQ' }),
    keyOf({ 'lockstep-path': 'paris' }),
    keyOf({}, 'a:1\nb:3\n'),
    keyOf({}, 'a:1\nb:2\n', 'other'),
  ];
  t.equal(new Set(keys).size, keys.length);
  t.end();
});
