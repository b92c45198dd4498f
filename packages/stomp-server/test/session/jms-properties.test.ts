import { toTypedSelector } from '@lockstep/core';
import type { Message } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { messageFilter } from '../../src/session/deliveries/message-properties.ts';

function message(lines: string): Message {
  return {
    position: 4711 as LogPosition,
    volatileId: null,
    destination: '/queue/orders',
    timestampMs: 1_790_000_000_000,
    envelope: 2,
    headerBlock: Buffer.from(`${lines.replaceAll(' ', '\n')}\n`),
    body: new Uint8Array(),
    attributes: null,
    deadLetter: null,
  };
}

/** Also checks that the filter's key rules out no message that matches. */
function matches(selector: string, lines: string): boolean {
  const filter = messageFilter(selector);
  const isMatch = filter.matches(message(lines), false, 1);
  if (isMatch && filter.key !== undefined) t.equal(filter.key.valueIn(message(lines)), filter.key.value, selector);
  return isMatch;
}

/** The headers of a message, the typed selectors that match it, and some that do not. */
const cases: readonly (readonly [string, readonly string[], readonly string[]])[] = [
  [
    'a:10',
    ["a = '10'", 'a <> 10', "a IN ('10')"],
    ['a = 10', 'a > 5', 'a + 1 = 11', 'a IN (10)', 'a BETWEEN 1 AND 20'],
  ],
  [
    'a:10 jms-types:aa=char,a=int',
    ['a = 10', 'a = 10.0', '-a < 0', 'a IN (10)'],
    ["a = '10'", "a LIKE '1%'", "a IN ('10')", "a NOT IN ('11')"],
  ],
  ['a:true', ["a = 'true'"], ['a', 'a = TRUE']],
  ['a:true jms-types:a=boolean', ['a', 'a = TRUE'], ["a = 'true'"]],
  ['a:9007199254740993 jms-types:a=long', ['a = 9007199254740993'], ['a = 9007199254740992']],
  ['a:0.1 b:1.0E-4 jms-types:a=float,b=double', ['a > 0.1', 'b = 0.0001'], ['a = 0.1']],
  ['a:Infinity b:NaN jms-types:a=double,b=double', ['a > 1e300'], ['b = 0', 'b >= 0']],
  ['a:x b:x c:x jms-types:a=char,b=bytes,c=int', ["a = 'x'", 'b IS NULL', "c = 'x'"], ["b = 'x'"]],
  ['a,b:1 jms-types:a%2Cb=int', ['"a,b" = 1'], []],
  ['type:order timestamp:5', ["JMSType = 'order'", 'type IS NULL', 'timestamp IS NULL', 'priority IS NULL'], []],
  ['type:order jms.type:7 jms-types:type=int', ['type = 7', "JMSType = 'order'"], []],
  ['jms.destination:Rome', ["destination = 'Rome'"], []],
  ['jms-id:ID-1 correlation-id:7', ["JMSMessageID = 'ID-1'", "JMSCorrelationID = '7'"], ['JMSCorrelationID = 7']],
  ['a:1', ["JMSMessageID = 'ID:4711'", 'JMSPriority = 4', "JMSDeliveryMode = 'PERSISTENT'", 'JMSTimestamp > 0'], []],
  ['a:10', ['convert_string_expressions:a = 10'], []],
];

t.test('a typed selector compares only like types, and sees the properties of JMS', async (t) => {
  for (const [lines, matching, others] of cases)
    t.same(
      [...matching, ...others].filter((selector) => matches(toTypedSelector(selector), lines)),
      matching,
      lines,
    );
});

t.test('other selectors ignore the declared types, also beside a typed one', async (t) => {
  t.ok(matches("a = '10' AND b = 10", 'a:10 b:10 jms-types:a=int'));
  const both = `(${toTypedSelector("a <> 10 AND b = 'it''s'")}) AND (a = 10 AND destination = '/queue/orders')`;
  t.ok(matches(both, "a:10 b:it's"));
  t.notOk(matches(both, "a:10 b:it's jms-types:a=int"));
});
