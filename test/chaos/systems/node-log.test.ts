import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

import { findExpiredLeases, NodeLog } from './node-log.ts';

t.test('expired leases are found in a log', async (t) => {
  const lines = [
    '{"msg":"the lease of node a has expired: the unacknowledged messages of its clients are redelivered"}',
    '{"msg":"the lease of node b has expired: the unacknowledged messages of its clients are redelivered"}',
    '{"msg":"node c follows node a (term 5)"}',
  ];
  t.same(findExpiredLeases(lines.join('\n')), ['a', 'b']);
});

t.test('a line that is still being written is returned with the next call', async (t) => {
  const path = join(t.testdir(), 'log');
  writeFileSync(path, 'first line\nthe lease of');
  const log = new NodeLog(path);
  t.equal(log.more(), 'first line\n');
  appendFileSync(path, ' node a has expired\n');
  t.equal(log.more(), 'the lease of node a has expired\n');
  t.equal(log.more(), '');
});
