import type { ImportedMessage } from '@lockstep/core';
import t from 'tap';

import { ExportFileReader, headLine, messageLine } from '../../src/export/export-file.ts';
import { messageBytesMax } from '../../src/limits/node-limits.ts';

function messageOf(body: Uint8Array): ImportedMessage {
  const message = { queue: '/queue/a', topic: null, timestampMs: 1, count: 0, deadLetter: null, envelope: 6 };
  return { ...message, headerBlock: new Uint8Array(0), body, attributes: null };
}

t.test('the line of a long message stays short, even if each of its bytes is a control character', (t) => {
  const short = messageLine(messageOf(new Uint8Array(3)));
  t.match(JSON.parse(short), { body: '\0\0\0' });
  const body = new Uint8Array(16 * 1024 * 1024 + 1);
  const long = messageLine(messageOf(body));
  t.ok(long.length < 1.4 * body.length);
  const reader = new ExportFileReader();
  reader.parseLine(headLine('paris'));
  t.ok(Buffer.from(body).equals((reader.parseLine(long) as ImportedMessage).body));
  t.end();
});

t.test('a message that no broker accepts is refused, with its line', (t) => {
  const reader = new ExportFileReader();
  reader.parseLine(headLine('paris'));
  const line = messageLine(messageOf(new Uint8Array(messageBytesMax + 1)));
  t.throws(() => reader.parseLine(line), { message: /^line 2: the message has 134742017 bytes, and the maximum is / });
  t.end();
});

t.test('an export can contain queues whose names have wildcards', (t) => {
  const reader = new ExportFileReader();
  reader.parseLine(headLine('paris'));
  for (const queue of ['/queue/Consumer.A.VirtualTopic.>', '/queue/Consumer.*.VirtualTopic.T']) {
    const line = messageLine({ ...messageOf(new Uint8Array(1)), queue });
    t.match(reader.parseLine(line), { queue });
  }
  const schedule = { delayMs: 1000, periodMs: 0, repeat: 0, cron: '' };
  const scheduled = JSON.parse(messageLine({ ...messageOf(new Uint8Array(1)), queue: '/queue/a.*' })) as object;
  t.throws(() => reader.parseLine(JSON.stringify({ ...scheduled, attributes: { schedule } })), {
    message: /wildcards/,
  });
  t.end();
});

t.test('a delayed message keeps its original topic, whatever the name of its queue contains', async (t) => {
  const reader = new ExportFileReader();
  reader.parseLine(headLine('paris'));
  const message = { ...messageOf(new Uint8Array(1)), queue: '/queue/DLQ.a/topic/b', originalTopic: '/topic/t' };
  const attributes = { schedule: { delayMs: 1000, periodMs: 0, repeat: 0, cron: '' } };
  const line = JSON.stringify({ ...(JSON.parse(messageLine(message)) as object), attributes });
  t.match(reader.parseLine(line), { originalTopic: '/topic/t' });
});
