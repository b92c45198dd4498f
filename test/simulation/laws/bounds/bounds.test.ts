import t from 'tap';

import { drawRun } from '../draw/draw-run.ts';
import { judge } from '../judge.ts';
import { linkUser, ordinaryUser, userEntry, fuzzUsers } from '../run.ts';
import type { BrokerName, Entry, Habit, Headers, Run } from '../run.ts';
import { isRepeating } from './draw-repetition.ts';
import { ownNames, quietHost, smallMachine } from './repetition.ts';

const send = (destination: string, padding: number, broker: BrokerName = 'paris'): Habit => ({
  broker,
  headers: {},
  frames: [{ command: 'SEND', headers: { destination }, padding }],
});

const subscribe = (headers: Headers, broker: BrokerName = 'paris'): Habit => ({
  broker,
  headers: { 'client-id': 'one' },
  frames: [{ command: 'SUBSCRIBE', headers: { id: '{n}', destination: '/topic/t', ...headers } }],
});

const link = { name: 'link', uri: 'tcp://rome1:61613', login: linkUser, passcode: { secret: 'link' }, duplex: true };

function runOf(host: string, destinations: readonly Entry[], habits: readonly Habit[]): Run {
  const paris = {
    users: [fuzzUsers[0]!, linkUser, ordinaryUser].map(userEntry),
    virtualHosts: [
      { name: 'shop', groups: ['*'], maxBytes: '10KiB' },
      { name: quietHost, groups: ['*'] },
    ],
    permissions: [{ host: '*', match: '>', read: ['*'], write: ['*'], create: ['*'], admin: ['roots'] }],
    destinations,
  };
  const isLinked = habits.some(({ broker }) => broker === 'rome');
  const settings = isLinked
    ? { paris: { ...paris, links: [{ ...link, localHost: host, host }] }, rome: paris }
    : { paris };
  const file = { journal: { segmentBytes: '64KiB' } };
  return {
    seed: 1,
    nodes: 1,
    file,
    settings,
    clients: {},
    steps: [],
    repetition: { machine: smallMachine, host, habits },
  };
}

const durable = { 'activemq.subscriptionName': 'n' };

/** Each run, with the ERROR that must stop its fuzz client. */
const runs: Readonly<Record<string, readonly [Run, RegExp]>> = {
  'a stream on a small disk, and a worker whose queue makes producers wait': [
    runOf(
      '/',
      [
        { match: '/topic/t', retainFor: '7d' },
        { match: ownNames.work, maxMessages: 4 },
      ],
      [send('/topic/t', 8000)],
    ),
    /streams take 50% of the disk/,
  ],
  'a queue that fills the disk': [runOf('/', [], [send('/queue/q', 8000)]), /the disk is more than 90 % full/],
  'a queue whose rate limit lets a worker drain it only slowly': [
    runOf('/', [{ match: '/queue/q', rateLimit: 10 }], [send('/queue/q', 8000)]),
    /the disk is more than 90 % full/,
  ],
  'durable subscriptions with long names': [
    runOf('/', [], [subscribe({ 'activemq.subscriptionName': `${'n'.repeat(200)}{n}` })]),
    /take their share of the heap/,
  ],
  'topic messages for a full host behind a link': [
    runOf('shop', [], [subscribe(durable, 'rome'), send('/topic/t', 2000)]),
    /SEND \/topic\/t: backlogs of links take their share of maxBytes/,
  ],
};

for (const [name, [run, refusal]] of Object.entries(runs)) {
  t.test(`the law holds for ${name}`, async (t) => {
    const lines: string[] = [];
    const { findings } = await judge(run, { trace: (line) => lines.push(line) });
    t.same(findings, []);
    t.match(lines.join('\n'), refusal);
  });
}

t.test('no drawn policy holds messages back for an hour, because the check waits for them', async (t) => {
  const seeds = Array.from({ length: 4000 }, (_, seed) => seed).filter(isRepeating);
  const policies = seeds.flatMap((seed) => drawRun(seed).settings.paris.destinations ?? []);
  const stretched = policies.flatMap((policy) => Object.keys(policy).filter((key) => policy[key] === '1h'));
  // A new key with a time fails here, so that its author decides whether `widen` may stretch it.
  t.same([...new Set(stretched)].toSorted(), ['ackTimeout', 'alarmAfter', 'deleteIdle', 'retainFor', 'timeToLive']);
});
