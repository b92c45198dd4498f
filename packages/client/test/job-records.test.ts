import t from 'tap';

import { applyRecord, parseJobRecords, UNKNOWN_JOB } from '../src/jobs/job-records.ts';
import type { AnyJobStatus } from '../src/api/jobs.ts';
import type { JobRecord } from '../src/jobs/job-records.ts';

const error = { message: 'broken' };

function statusAfter(...records: [JobRecord['state'], number, Partial<JobRecord>?][]): AnyJobStatus {
  return records.reduce<AnyJobStatus>(
    (status, [state, attempt, more]) => applyRecord(status, { id: '1-a', state, attempt, ...more }),
    UNKNOWN_JOB,
  );
}

t.test('of results and cancellations, the first one counts', async (t) => {
  const done = statusAfter(['done', 1, { result: 1 }], ['running', 2], ['done', 2, { result: 2 }], ['cancelled', 0]);
  t.same(done, { state: 'done', attempt: 1, result: 1 });
  t.match(statusAfter(['cancelled', 0], ['running', 1], ['done', 1]), {
    state: 'failed',
    error: { code: 'cancelled' },
  });
});

t.test('a dead letter that is retried runs again', async (t) => {
  t.same(statusAfter(['failed', 6, { error }], ['running', 1]), { state: 'running', attempt: 1 });
});

t.test('late records change nothing, unless they have a result', async (t) => {
  const second = { state: 'running', attempt: 2 };
  t.same(
    statusAfter(['running', 2], ['waiting', 0], ['running', 1, { progress: 5 }], ['waiting', 1, { error }]),
    second,
  );
  t.equal(statusAfter(['failed', 1, { error }], ['running', 1, { progress: 5 }]).state, 'failed');
  t.equal(statusAfter(['running', 2], ['done', 1]).state, 'done');
});

t.test('other messages in the stream have no records', async (t) => {
  for (const text of ['text', '{}', 'null', '[null,1,{"id":"1-a"}]']) t.same(parseJobRecords(text), []);
});
