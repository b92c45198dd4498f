import type { Message } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { messageFilter } from '../../src/session/deliveries/message-properties.ts';

function message(lines: string): Message {
  return {
    position: 1 as LogPosition,
    volatileId: null,
    destination: '/queue/q',
    timestampMs: 0,
    envelope: 2,
    headerBlock: Buffer.from(lines),
    body: Buffer.alloc(0),
    attributes: null,
    deadLetter: null,
  };
}

t.test('the key of a message filter is a user header that the selector compares with one string', async (t) => {
  const { key } = messageFilter("size > 3 AND 'red' = colour AND shop = 'lyon'");
  t.match(key, { name: 'colour', value: 'red' });
  t.equal(key?.valueIn(message('size:1\ncolour:red\ncolour:blue\n')), 'red');
  t.equal(key?.valueIn(message('size:1\n')), null);
  const without = [
    "colour = 'red' OR shop = 'lyon'",
    "NOT colour = 'red'",
    "colour <> 'red'",
    'size = 3',
    "destination = '/queue/q'",
    "JMSType = 'order'",
    "message-id = '7'",
  ];
  for (const selector of without) t.equal(messageFilter(selector).key, undefined, selector);
});
