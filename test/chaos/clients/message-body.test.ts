import t from 'tap';

import { bodyOf, idOf } from './message-body.ts';

t.test('a body names its message, whatever its size', async (t) => {
  for (const bytes of [0, 5, 6, 7, 65_536]) t.equal(idOf(Buffer.from(bodyOf('a-123', bytes))), 'a-123');
});

t.test('a body with bytes of another message does not pass for its own', async (t) => {
  const body = Buffer.from(bodyOf('a-123', 65_536));
  Buffer.from(bodyOf('a-124', 65_536)).copy(body, 40_000, 40_000, 40_016);
  t.not(idOf(body), 'a-123');
});
