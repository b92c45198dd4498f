import t from 'tap';

import { storedFormats } from '../../src/index.ts';
import { Bench, send } from '../support/test-bench.ts';

t.test('unknownInCommand names the unknown part of a newer version’s command', async (t) => {
  const unknownIn = (...bytes: number[]): string | null => storedFormats.unknownInCommand(Uint8Array.from(bytes));
  t.equal(unknownIn(3, 2), 'command version 3, and this program reads version 2');
  t.equal(unknownIn(2, 77), 'a command of the unknown type 77');
  t.equal(unknownIn(2, 8, 1, 1, 77), 'a command of the unknown type 77 in a sequence');
  t.equal(unknownIn(2, 30, 77), 'a command about links of the unknown kind 77');
  t.equal(unknownIn(2, 3, 1, 65, 10, 1, 2, 0), 'a settlement with the unknown outcome 10');
  // An acknowledgement of one message, followed by a second group.
  t.equal(unknownIn(2, 3, 1, 65, 0, 1, 2, 0, 1, 66, 10), 'a settlement with the unknown outcome 10');
  t.equal(unknownIn(2, 8, 1, 1, 5, 0, 1, 65, 10), 'a settlement with the unknown outcome 10');
  t.equal(unknownIn(2), 'a command of an unknown layout');
  t.equal(unknownIn(2, 3, 1, 65, 0, 1, 2, 0), null);
});

t.test('unknownInSnapshot detects the state of a newer version by its first chunk', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '1'));
  const [chunk] = [...bench.broker.replica.snapshot()];
  t.equal(storedFormats.unknownInSnapshot(chunk!), null);
  const other = chunk!.slice();
  other[2] = 8;
  t.equal(storedFormats.unknownInSnapshot(other), 'state version 8, and this program reads version 7');
  t.equal(storedFormats.unknownInSnapshot(other.subarray(0, 1)), 'a state of an unknown layout');
});
