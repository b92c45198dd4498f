import t from 'tap';

import { SentMessages } from '../../src/bridge/send/sent-messages.ts';
import type { BridgeAction } from '../../src/bridge/bridge-types.ts';

t.test('numbers that the link skips, because they were settled meanwhile, hold up no reply', async (t) => {
  const sent = new SentMessages<never>();
  sent.begin({ broker: 'paris', link: 'l', incarnation: 1, opened: 1 }, 4, []);
  sent.add(7, 100);
  t.same(sent.unreported, []);
  sent.accept(7, 'seventh');
  const out: BridgeAction<never>[] = [];
  sent.flush(out);
  t.same(out, [{ type: 'toLink', message: { type: 'taken', upTo: 7, refused: [] } }]);
  t.notOk(sent.isWindowBlocked(1));
});
