import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { TransferHistory } from '../../src/links/transfer-history.ts';

const series = { broker: 'paris', link: 'hub', incarnation: 1, opened: 5 };
const over = { series, broker: 'lyon' };

t.test('a transfer is found by message id and by number until newer ones replace it', (t) => {
  const history = new TransferHistory(3);
  for (const number of [1, 2, 3]) history.note(over, number, (number * 10) as LogPosition);
  t.same(history.ofPosition(10), [{ ...over, number: 1, position: 10 }]);
  t.equal(history.positionOf({ ...series }, 2), 20);
  t.equal(history.positionOf({ ...series, opened: 6 }, 2), null, 'another series');
  t.equal(history.positionOf({ ...series, link: 'other' }, 2), null, 'another link');
  t.notOk(history.mayHaveForgotten(10));
  history.note(over, 4, 40 as LogPosition);
  t.same([history.ofPosition(10), history.positionOf(series, 1)], [[], null]);
  t.same([history.mayHaveForgotten(10), history.mayHaveForgotten(11)], [true, false]);
  t.end();
});

t.test('a topic message that was sent over two links has two transfers', (t) => {
  const history = new TransferHistory();
  const other = { series: { ...series, link: 'west' }, broker: 'brest' };
  history.note(over, 1, 10 as LogPosition);
  history.note(other, 1, 10 as LogPosition);
  t.same(
    history.ofPosition(10).map(({ broker }) => broker),
    ['lyon', 'brest'],
  );
  t.end();
});

t.test('the history may have forgotten transfers of messages from before a snapshot', (t) => {
  const history = new TransferHistory();
  history.skippedTo(100);
  t.same([history.mayHaveForgotten(100), history.mayHaveForgotten(101)], [true, false]);
  t.end();
});

t.test('transfers of one series share one description of it', (t) => {
  const history = new TransferHistory();
  for (let number = 1; number <= 40; number++)
    history.note({ series: { ...series, link: `link${number % 2}` }, broker: 'lyon' }, number, 10 as LogPosition);
  t.equal(new Set(history.ofPosition(10).map((one) => one.series)).size, 2);
  t.end();
});
