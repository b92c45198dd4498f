import { encodeFrame, FrameParser } from '@lockstep/stomp-server/codec';
import type { StompVersion } from '@lockstep/stomp-server/codec';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { ClientParser } from '../../src/connection/client-parser.ts';
import type { FrameSource, ReceivedFrame } from '../../src/connection/client-parser.ts';

const LIMITS = { headerBytesMax: 100_000, headersMax: 100, bodyBytesMax: 100_000 };
const NAMES = ['id', 'receipt-id', 'ack', 'i', 'MESSAGE'];

const text = fc.string({ unit: fc.constantFrom(...'id:\\\n\r €\t\u00a0'.split('')), maxLength: 6 });
const frame = fc.record({
  command: fc.constantFrom('MESSAGE', 'ERROR'),
  headers: fc.array(
    fc.tuple(
      fc.oneof(
        fc.constantFrom(...NAMES),
        text.map((name) => `x${name}`),
      ),
      text,
    ),
    { maxLength: 4 },
  ),
  body: fc.uint8Array({ max: 13, maxLength: 20 }),
  hasCarriageReturns: fc.boolean(),
  between: fc.constantFrom('', '\n', '\r\n\n'),
});

function readAll(
  source: FrameSource<ReceivedFrame>,
  version: StompVersion,
  bytes: Uint8Array,
  step: number,
): unknown[] {
  source.version = version;
  const frames: ReceivedFrame[] = [];
  for (let at = 0; at < bytes.length; at += step) {
    source.feed(bytes.subarray(at, at + step));
    for (let next = source.next(); next !== null; next = source.next()) frames.push(next);
  }
  return frames.map((one) => [one.command, one.headers(), NAMES.map((name) => one.header(name)), one.body]);
}

t.test("the client reads the same frames as the broker's parser, however the bytes are split", async () => {
  const versions = fc.constantFrom<StompVersion>('1.0', '1.1', '1.2');
  const property = fc.property(fc.array(frame), versions, fc.integer({ min: 1, max: 90 }), (frames, version, step) => {
    const parts = frames.flatMap(({ command, headers, body, hasCarriageReturns, between }) => {
      const all = body.includes(0) ? [...headers, ['content-length', String(body.length)] as const] : headers;
      const head = Buffer.from(encodeFrame({ command, headers: all, version, frameEnd: 'nul' }))
        .toString()
        .slice(0, -1);
      return [
        Buffer.from(hasCarriageReturns ? head.replaceAll('\n', '\r\n') : head),
        body,
        Buffer.from(`\0${between}`),
      ];
    });
    const bytes = Buffer.concat(parts);
    const [ours, theirs] = [new ClientParser(), new FrameParser(LIMITS)].map((source) =>
      readAll(source, version, bytes, step),
    );
    return ours!.length === frames.length && JSON.stringify(ours) === JSON.stringify(theirs);
  });
  await fc.assert(property, { numRuns: 300 });
});

t.test('bytes that are not STOMP fail at once', (t) => {
  for (const [bytes, message] of [
    ['HTTP/1.1 400 Bad', /^unknown command HTTP\/1.1$/],
    ['MESSAGE\ncontent-length:-1\n\n', /content-length is not a number/],
    ['MESSAGE\ncontent-length:1\n\nab', /no NUL after 1 bytes/],
  ] as const) {
    t.throws(() => readAll(new ClientParser(), '1.2', Buffer.from(bytes), 100), message);
  }
  t.end();
});
