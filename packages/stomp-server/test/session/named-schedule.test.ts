import { endlessRepeat } from '@lockstep/core';
import type { MessageSchedule } from '@lockstep/core';
import t from 'tap';
import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';

const name = { 'lockstep-schedule': 'n' };
const cron = { AMQ_SCHEDULED_CRON: '0 9 * * *' };
const period = { AMQ_SCHEDULED_PERIOD: '500' };
const zone = { 'lockstep-time-zone': 'Europe/Berlin' };
const removal = { 'lockstep-unschedule': 'n' };

/** The schedule of the SEND, or the message of its ERROR. */
function sent(headers: Headers, body = 'b', bench = SessionBench.connected('1.2')): MessageSchedule | string {
  const [request] = bench.client('SEND', { destination: '/queue/a', ...headers }, body).requests();
  return request?.type === 'send' ? request.message.attributes!.schedule! : errorOf(bench.written())!;
}

t.test('a SEND defines or removes a schedule by its name', async (t) => {
  const named = { name: 'n', zone: 'Europe/Berlin' };
  t.match(sent({ ...name, ...cron, ...zone }), { delayMs: 0, periodMs: 0, repeat: 0, cron: '0 9 * * *', named });
  t.match(sent({ ...name, ...period }), { delayMs: 0, periodMs: 500, repeat: endlessRepeat, cron: /^$/ });
  t.match(sent(removal), { periodMs: 0, cron: /^$/, named: { name: 'n' } });
});

t.test('the digest changes with everything but the headers that differ in each SEND', async (t) => {
  const digest = (headers: Headers, body?: string): string =>
    (sent({ ...name, ...cron, 'duplicate-id': '1', timestamp: '1', ...headers }, body) as MessageSchedule).named!
      .digest;
  t.equal(digest({ 'duplicate-id': '2', timestamp: '2', receipt: 'r' }), digest({}));
  const changes = [{}, zone, { AMQ_SCHEDULED_CRON: '1 9 * * *' }, { priority: '9' }, { ttl: '5' }, { own: 'x' }];
  t.equal(new Set([...changes.map((headers) => digest(headers)), digest({}, 'c')]).size, changes.length + 1);
});

t.test('a SEND whose name would not do what it says is refused', async (t) => {
  for (const [headers, error] of [
    [name, 'needs either'],
    [{ ...name, ...cron, ...period }, 'needs either'],
    [{ ...name, ...period, AMQ_SCHEDULED_REPEAT: '3' }, 'needs either'],
    [{ ...name, ...period, AMQ_SCHEDULED_DELAY: '3' }, 'needs either'],
    [{ ...name, AMQ_SCHEDULED_CRON: 'daily' }, 'bad AMQ_SCHEDULED_CRON'],
    [{ ...name, ...cron, 'lockstep-time-zone': 'Berlin' }, 'bad lockstep-time-zone: Berlin'],
    [{ ...cron, ...zone }, 'lockstep-time-zone without'],
    [{ ...name, ...period, ...zone }, 'lockstep-time-zone without'],
    [{ ...cron, 'lockstep-schedule': '' }, 'lockstep-schedule is empty'],
    [{ 'lockstep-unschedule': '' }, 'lockstep-unschedule is empty'],
    [{ ...cron, 'lockstep-schedule': 'é'.repeat(101) }, 'bad lockstep-schedule'],
    [{ ...removal, ...cron }, 'together with a schedule'],
    [{ ...removal, ...name }, 'together with a schedule'],
    [{ ...name, ...cron, destination: '/queue/a,/queue/b' }, 'several destinations'],
  ] as const)
    t.match(sent(headers), error, JSON.stringify(headers));
});
