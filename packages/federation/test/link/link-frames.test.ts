import { FrameParser } from '@lockstep/stomp-server/codec';
import t from 'tap';

import { linkFrameLimits } from '../../src/connection/link-connection.ts';
import { readLinkMessage } from '../../src/connection/link-frames.ts';

function readWithAttributes(hex: string): ReturnType<typeof readLinkMessage> {
  const parser = new FrameParser(linkFrameLimits);
  const headers = `destination:/topic/a\nlockstep-timestamp:1\nlockstep-envelope:2\nlockstep-attributes:${hex}`;
  parser.feed(Buffer.from(`SEND\n${headers}\n\nbody\0`));
  return readLinkMessage(parser.next()!);
}

t.test('a message whose attributes are not hexadecimal is unreadable, and throws no error', async (t) => {
  t.match(readWithAttributes(''), { type: 'pass', message: { destination: '/topic/a' } });
  for (const hex of ['0', 'zz', '000g']) t.equal(readWithAttributes(hex), null, `'${hex}'`);
});
