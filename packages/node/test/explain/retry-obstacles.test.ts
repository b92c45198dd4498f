import t from 'tap';

import { retryText } from '../../src/explain/retry-obstacles.ts';

t.test('Retry is recommended only for the dead letters that it returns', async (t) => {
  const returning = { reason: 'rejected', originalDestination: '/queue/q', messages: 2, afterLostConnections: 0 };
  const gone = { ...returning, originalDestination: '/dsub/c.s', messages: 3, obstacle: 'gone' } as const;
  const unknown = { ...returning, originalDestination: '/topic/t', obstacle: 'unknown' } as const;
  t.match(retryText('/queue/dead', [returning], 'them'), /lockstep retry \/queue\/dead`\) returns them$/);
  t.match(retryText('/queue/dead', [returning, gone], 'them'), 'returns all but 3 of them, because /dsub/c.s is gone');
  t.match(retryText('/queue/dead', [gone, unknown], 'them'), /^Retry returns none .* the subscription to \/topic\/t:/);
});
