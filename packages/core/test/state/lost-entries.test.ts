import t from 'tap';

import { LostEntries, lostEntriesMax } from '../../src/state/recovery/lost-entries.ts';

t.test('a node with a repaired log remembers a limited number of messages that no queue has kept', async (t) => {
  const lost = new LostEntries();
  lost.addUnkept(1);
  t.notOk(lost.has(1), 'nothing is lost yet');
  lost.add(2);
  for (let position = 3; position < lostEntriesMax + 3; position++) lost.addUnkept(position);
  t.ok(lost.has(lostEntriesMax + 1));
  t.notOk(lost.has(lostEntriesMax + 2));
});
