import t from 'tap';

import { parseNodeLogLine, formatNodeLogLine } from '../../src/cluster/local-cluster.ts';

t.test('a log line is shown with its message and fields', (t) => {
  const line = parseNodeLogLine(
    '{"level":"warn","time":"2026","broker":"p","node":"a","peer":"c","why":null,"n":3,"msg":"lost sight"}',
  );
  t.strictSame(line, { level: 'warn', message: 'lost sight', fields: { peer: 'c', why: null, n: 3 } });
  t.equal(formatNodeLogLine(line!), 'lost sight (peer c, n 3)');
  t.equal(formatNodeLogLine({ level: 'warn', message: 'm', fields: {} }), 'm');
  t.end();
});

t.test('other output is not parsed as a log line', (t) => {
  for (const text of ['', 'lockstep: no', '{', '{"level":1,"msg":"x"}', '{"level":"info"}']) {
    t.equal(parseNodeLogLine(text), null, text);
  }
  t.end();
});
