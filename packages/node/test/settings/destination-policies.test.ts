import { defaultPolicy } from '@lockstep/core';
import { inHost } from '@lockstep/kernel';
import t from 'tap';

import { DestinationPolicies } from '../../src/settings/destination-policies.ts';
import type { DestinationRule } from '../../src/settings/destination-policies.ts';

/** The defaults of the configuration. */
const defaults: Omit<DestinationRule, 'match'> = {
  countLostConnections: true,
  maxDeliveries: 6,
  deadLetter: 'shared',
  deadLetterQueue: '/queue/dead',
  redeliveryDelay: 0,
  redeliveryBackoff: 1,
  redeliveryDelayMax: 3_600_000,
  timeToLive: 0,
  expired: 'asked',
  maxMessages: 0,
  maxBytes: 0,
  whenFull: 'wait',
  deleteIdle: 0,
  retain: 0,
  slowSubscriber: 'disconnect',
  sharedSubscriptions: false,
};

function rule(match: string, more: Partial<DestinationRule> = {}): DestinationRule {
  return { match, ...defaults, ...more };
}

t.test('the first matching rule sets the whole policy of a destination', async (t) => {
  const policies = new DestinationPolicies([
    rule('/queue/orders.urgent', { maxDeliveries: 2 }),
    rule('/queue/orders.>', { maxDeliveries: 0, deadLetter: 'individual' }),
    rule('/queue/*.log', { deadLetter: 'none' }),
  ]);
  t.same(policies.policyOf('/queue/orders.urgent'), {
    ...defaultPolicy,
    maxDeliveries: 2,
    deadLetterQueue: '/queue/dead',
  });
  t.same(policies.policyOf('/queue/orders.a.b'), {
    ...defaultPolicy,
    maxDeliveries: Infinity,
    deadLetterQueue: '/queue/DLQ.orders.a.b',
  });
  t.same(policies.policyOf('/queue/orders.log'), {
    ...defaultPolicy,
    maxDeliveries: Infinity,
    deadLetterQueue: '/queue/DLQ.orders.log',
  });
  t.same(policies.policyOf('/queue/x.log'), { ...defaultPolicy, maxDeliveries: 6, deadLetterQueue: null });
  t.equal(policies.policyOf('/queue/x'), defaultPolicy);
  t.equal(policies.policyOf('/topic/x.log'), defaultPolicy);
});

t.test('a pattern without :: makes A::A a stream only together with A', async (t) => {
  const streams = ['/queue/user.>', '/queue/*.*.*', '/queue/named::named'].map((match) =>
    rule(match, { stream: true }),
  );
  const rules = [rule('/queue/user.bob'), ...streams].map((one) => ({ ...one, host: '*' }));
  const policies = new DestinationPolicies(rules, [{ name: 'shop' }]);
  const names = ['user.ann::user.ann', 'user.bob::user.bob', 'user.bob::other', 'a.b::a.b', 'named::named'];
  for (const host of ['/', 'shop']) {
    const found = names.filter((name) => policies.policyOf(inHost(host, `/queue/${name}`)).stream);
    t.same(found, ['user.ann::user.ann', 'user.bob::other', 'named::named']);
  }
});

t.test('reloaded rules also apply to destinations that were looked up before', async (t) => {
  const policies = new DestinationPolicies([]);
  t.equal(policies.policyOf('/queue/a'), defaultPolicy);
  policies.reload([rule('>', { maxDeliveries: 1 })]);
  t.same(policies.policyOf('/queue/a'), { ...defaultPolicy, maxDeliveries: 1, deadLetterQueue: '/queue/dead' });
  policies.reload([]);
  t.equal(policies.policyOf('/queue/a'), defaultPolicy);
});

t.test('each of 25,000 destinations gets the policy of its rule', async (t) => {
  const policies = new DestinationPolicies([rule('/queue/even.>', { maxDeliveries: 2 })]);
  for (let i = 0; i < 25_000; i++) {
    const kind = i % 2 === 0 ? 'even' : 'odd';
    const policy = policies.policyOf(`/queue/${kind}.${i}`);
    if ((policy !== defaultPolicy) !== (i % 2 === 0)) t.fail(`${i} has ${JSON.stringify(policy)}`);
  }
  t.match(policies.policyOf('/queue/even.0'), { maxDeliveries: 2 });
});

t.test('a pattern without :: removes no messages from A::A that the rule of A keeps', async (t) => {
  const removing = { timeToLive: 100, whenFull: 'drop-oldest', maxMessages: 5, deleteIdleQueues: true } as const;
  const policies = new DestinationPolicies([rule('/queue/a.kept'), rule('/queue/a.>', removing)]);
  t.has(policies.policyOf('/queue/a.kept::a.kept'), {
    timeToLive: Infinity,
    whenFull: 'wait',
    maxMessages: 5,
    deleteIdleQueues: false,
  });
  for (const name of ['a.other::a.other', 'a.kept::other'])
    t.has(policies.policyOf(`/queue/${name}`), { timeToLive: 100, whenFull: 'drop-oldest', deleteIdleQueues: true });
});

t.test('if both rules remove messages, A::A has the larger of their limits', async (t) => {
  const removing = (limit: number): Partial<DestinationRule> => ({
    whenFull: 'drop-oldest',
    deleteIdleQueues: true,
    timeToLive: limit,
    deleteIdle: limit,
    maxMessages: limit,
    maxBytes: limit,
  });
  for (const [own, ofPattern] of [
    [900, 5],
    [5, 900],
  ] as const) {
    const policies = new DestinationPolicies([
      rule('/queue/a.b', removing(own)),
      rule('/queue/a.>', removing(ofPattern)),
    ]);
    t.has(policies.policyOf('/queue/a.b::a.b'), {
      timeToLive: 900,
      deleteIdle: 900,
      maxMessages: 900,
      maxBytes: 900,
    });
  }
});
