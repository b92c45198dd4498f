import t from 'tap';

import type { LinkView } from '@lockstep/api';

import { backlogAlarms, linkAlarms, obstacleAlarms, refusalAlarms } from '../../src/alarms/link-alarms.ts';

function downLink(name: string, configured: LinkView['configured']): LinkView {
  const counts = { bound: 0, handedOver: 0, taken: 0 };
  return {
    name,
    state: 'waiting',
    peer: 'nice',
    downSinceMs: 0,
    lastError: null,
    configured,
    uri: null,
    duplex: null,
    ...counts,
  };
}

t.test('the remedy for a link that is down depends on the broker that has configured it', (t) => {
  const remedies = (['here', 'there', 'nowhere'] as const).map((where) => {
    const [alarm] = linkAlarms([downLink(where === 'there' ? 'nice/hub' : 'hub', where)]);
    return alarm!.remedy;
  });
  t.match(remedies, [
    /^start the other broker, or correct the address/,
    /^start broker nice, .* If the link was removed there, remove it here with `lockstep links release nice\/hub`$/,
    /add it again, or .* `lockstep links release hub`$/,
  ]);
  t.same(
    linkAlarms([
      { ...downLink('hub', 'here'), state: 'open' },
      { ...downLink('hub', 'here'), state: 'paused' },
    ]),
    [],
  );
  t.end();
});

t.test('messages for a broker that is away raise an alarm that names the command to delete them', (t) => {
  const backlog = { broker: 'nice', durableSubscriptions: 1, messages: 0, bytes: 0 };
  t.same(backlogAlarms([backlog]), []);
  t.match(backlogAlarms([{ ...backlog, messages: 2, bytes: 20 }]), [
    {
      code: 'broker-away',
      about: 'nice',
      reason: /^2 messages \(20 bytes\) for/,
      remedy: /`lockstep links discard nice`$/,
    },
  ]);
  t.end();
});

t.test('messages that the other broker refuses raise an alarm about their destination', (t) => {
  const refusal = { link: 'hub', broker: 'paris', destination: '/queue/q', addressee: '', retryMs: 1 };
  t.match(refusalAlarms([refusal]), [
    {
      code: 'link-refused',
      about: '/queue/q',
      reason: /^broker paris refuses messages of \/queue\/q, which link hub sends/,
    },
  ]);
  t.end();
});

t.test('the obstacles of a destination raise one alarm for each direction, at once if they will not pass', (t) => {
  const about = { link: 'old', destination: '/queue/q' };
  const alarms = obstacleAlarms([
    { ...about, kind: 'full', cause: '/queue/q: the queue is full: 5 messages are allowed (maxMessages)' },
    { ...about, kind: 'too-large', cause: '/queue/q: the message has 9 bytes, 8 are allowed' },
    { ...about, kind: 'refused', cause: 'access_refused' },
  ]);
  t.match(alarms, [
    {
      code: 'link-cannot-fetch',
      about: '/queue/q',
      reason: /no room for them \(the queue is full: .*; .* too large for this one \(the message has 9 bytes/,
      remedy: /consumers here .*`limits.bodyBytes`/,
    },
    { code: 'link-refused', about: '/queue/q', reason: /\(access_refused\): they stay here$/ },
  ]);
  t.same(
    alarms.map(({ afterMs }) => afterMs),
    [0, 10_000],
  );
  t.end();
});
