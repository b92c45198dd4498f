import t from 'tap';
import { schedulesDeletedBy } from '../../src/session/schedules/schedule-command.ts';
import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';

const destination = '/topic/ActiveMQ.Scheduler.Management';

function bench(headers: Headers, version: '1.0' | '1.2' = '1.2'): SessionBench {
  return SessionBench.connected(version).client('SEND', { destination, ...headers });
}

t.test('a SEND to the scheduler topic deletes one scheduled job or all', async (t) => {
  const ended = (headers: Headers, version?: '1.0'): unknown => {
    const request = bench(headers, version).requests()[0]!;
    return request.type === 'send' ? schedulesDeletedBy(request.message) : request;
  };
  t.equal(ended({ AMQ_SCHEDULER_ACTION: 'REMOVEALL' }), 'all');
  t.same(ended({ AMQ_SCHEDULER_ACTION: 'REMOVE', scheduledJobId: '17' }), [17]);
  t.same(ended({ AMQ_SCHEDULER_ACTION: 'remove', scheduledJobId: ' 17' }, '1.0'), [17]);
  t.same(ended({ AMQ_SCHEDULER_ACTION: 'REMOVE', scheduledJobId: 'ID:x:1' }), [], 'a job of another broker');
  t.equal(ended({ scheduledJobId: '17' }), null);
  const period = { ACTION_START_TIME: '5', ACTION_END_TIME: '9223372036854775807' };
  t.same(ended({ AMQ_SCHEDULER_ACTION: 'REMOVEALL', ...period }), { startMs: 5, endMs: 999_999_999_999_999 });
});

t.test('REMOVE cancels a delayed message only in the one queue of this virtual host that its id names', async (t) => {
  const cancelled = (scheduledJobId: string): unknown =>
    bench({ AMQ_SCHEDULER_ACTION: 'REMOVE', scheduledJobId })
      .requests()
      .find(({ type }) => type === 'cancelDelayed');
  t.match(cancelled('17/queue/a'), { only: { message: { queue: '/queue/a', position: 17 } } });
  for (const id of ['17', '17/queue@shop/a', '17/queue/>', '17/queue/a,/queue/b', '17/other', '/queue/a'])
    t.equal(cancelled(id), undefined, id);
});

t.test('an unsupported command to the scheduler topic is refused', async (t) => {
  const refused = (headers: Headers): string | undefined => errorOf(bench(headers).written());
  t.match(refused({ AMQ_SCHEDULER_ACTION: 'BROWSE' }), /reply-to/);
  t.match(refused({ AMQ_SCHEDULER_ACTION: 'REMOVE' }), /scheduledJobId/);
  t.match(refused({ AMQ_SCHEDULER_ACTION: 'REMOVEALL', ACTION_START_TIME: '1' }), /ACTION_END_TIME/);
  t.match(
    refused({ AMQ_SCHEDULER_ACTION: 'REMOVEALL', destination: `${destination},/queue/a` }),
    /to several destinations/,
  );
});

t.test('a SEND to a destination whose name only contains that of the scheduler topic is not a command', async (t) => {
  for (const other of [`${destination}.log`, `/queue/copy${destination}`]) {
    const sent = bench({ AMQ_SCHEDULER_ACTION: 'REMOVEALL', destination: other });
    t.match(sent.requests(), { length: 1, 0: { type: 'send', destination: other } });
  }
});
