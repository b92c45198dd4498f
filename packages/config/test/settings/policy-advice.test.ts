import { DestinationPolicies } from '@lockstep/node';
import t from 'tap';

import { destinationKey } from '../../src/destination-schema.ts';
import { adviseAlarmAfter } from '../../src/settings/policy-in-force.ts';

function advise(entries: readonly object[], destination: string, isInFile = false): string {
  const rules = entries.map((entry) => destinationKey.parse(entry));
  return adviseAlarmAfter(new DestinationPolicies(rules, [{ name: 'shop' }]), destination, 3_600_000, isInFile);
}

const topics = { host: '*', match: '/topic/>', retain: 5, retainFor: '90m', retainBytes: 1025, alarmAfter: '1m' };

t.test('the command repeats the values that apply now, without rounding', async (t) => {
  t.equal(advise([], '/queue/a'), 'run `lockstep policies set /queue/a alarmAfter=1h`');
  t.equal(
    advise([topics], '/topic@shop/prices.>'),
    "run `lockstep policies set '/topic/prices.>' alarmAfter=1h retain=5 retainFor=90m retainBytes=1025 --host shop`",
  );
  t.equal(
    advise([{ match: '/queue/*$*', glob: true, deadLetter: 'none' }], "/queue/it's $(x)"),
    "run `lockstep policies set '/queue/it'\\''s $(x)' alarmAfter=1h deadLetter=none`",
  );
});

t.test('the command changes an entry with that name, and moves it before one that hides it', async (t) => {
  const own = { match: '/queue/a', maxMessages: 9, topics: ['/topic/a'] };
  t.equal(advise([own], '/queue/a'), 'run `lockstep policies set /queue/a alarmAfter=1h`');
  t.equal(
    advise([topics, { match: '/queue/>', maxDeliveries: 2 }, own], '/queue/a'),
    'run `lockstep policies set /queue/a maxDeliveries=2 alarmAfter=1h maxMessages=0 --position 2`',
  );
});

t.test("policies in the nodes' files get an entry instead of a command", async (t) => {
  t.equal(
    advise([{ match: '>', maxDeliveries: 2 }], '/topic/a.*', true),
    'add `{ match: "/topic/a.*", maxDeliveries: 2, alarmAfter: 1h }` before entry 1 of `destinations` in the file of each node, and reload it',
  );
  t.match(advise([{ match: '/queue/a' }], '/queue/a', true), 'set `alarmAfter: 1h` for /queue/a in the file');
});
