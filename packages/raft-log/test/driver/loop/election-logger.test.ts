import type { Logger, NodeId } from '@lockstep/kernel';
import t from 'tap';

import { ElectionLogger } from '../../../src/driver/loop/election-logger.ts';
import { LeaderHistory } from '../../../src/driver/loop/leader-history.ts';
import type { RaftMessage } from '../../../src/node/index.ts';

const [a, b, c] = ['a', 'b', 'c'] as [NodeId, NodeId, NodeId];
const silent = { debug() {}, info() {}, warn() {}, error() {} } as unknown as Logger;

/** The reason that node c records for the end of a's term 1, if it observes this message before term 2. */
function reasonAfter(message: RaftMessage | null): string | null {
  const history = new LeaderHistory({ wallMs: () => 0 });
  const logger = new ElectionLogger(silent, c, () => 3, history);
  logger.logChange({ role: 'follower', term: 1, leader: a });
  if (message !== null) logger.observe(message);
  logger.logChange({ role: 'follower', term: 2, leader: null });
  return history.terms[0]!.why;
}

t.test('a follower records whether a leader transferred leadership or lost contact', async (t) => {
  const request = { type: 'voteRequest', from: b, to: c, term: 2, lastIndex: 5, lastTerm: 1 } as const;
  t.equal(reasonAfter({ ...request, transfer: true }), 'it transferred leadership to node b');
  t.equal(reasonAfter({ ...request, transfer: false }), 'node b had lost contact with it');
  t.equal(
    reasonAfter({ ...request, term: 1, transfer: true }),
    'another node stood for election',
    'the vote request belongs to an earlier term',
  );
  t.equal(reasonAfter(null), 'another node stood for election');
});
