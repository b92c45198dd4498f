import t from 'tap';

import { linkReasons } from '../../src/explain/link-reasons.ts';
import { queueReasons } from '../../src/explain/queue-reasons.ts';
import { consumer, dispatch, facts, nowMs, queue } from './bench.ts';

const down = {
  ...({ name: 'nice', state: 'waiting', peer: null, downSinceMs: nowMs - 5000 } as const),
  lastError: { reason: 'nobody is there', atMs: nowMs },
  bound: 0,
  handedOver: 0,
  taken: 0,
};

t.test('messages that wait for remote consumers are reported with their link and with links that are down', (t) => {
  const far = [{ link: 'hub', broker: 'paris', room: 0, isStatic: false, refusedForMs: null }];
  const links = { details: [down], remoteDemand: () => far, lostDemand: () => [] };
  t.match(linkReasons('/queue/q', dispatch({ ready: 3 }), facts({ links })), [
    {
      code: 'far-consumers',
      link: 'hub',
      broker: 'paris',
      text: /^consumers of broker paris want .* can take no more now$/,
    },
    {
      code: 'link-down',
      link: 'nice',
      text: 'link nice has been down for 5.0 s: nobody is there; consumers beyond it ',
    },
  ]);
  const onStandby = dispatch({ ready: 3, consumers: [consumer({ state: 'standby' })] });
  t.match(linkReasons('/queue/q', onStandby, facts({ links }))[0]!.text, /exclusive consumer .* is at another broker/);
  t.same(linkReasons('/queue/q', dispatch({ ready: 0 }), facts({ links })), [], 'no message waits');
  t.end();
});

t.test('unreachable remote consumers are reported with the link that announced their demand', async (t) => {
  const lost = [{ link: 'hub', broker: 'nice', over: ['paris'] }];
  const links = { details: [], remoteDemand: () => [], lostDemand: () => lost };
  const reasons = queueReasons(queue(3, { ready: 3 }), facts({ links }), null);
  t.match(reasons, [
    {
      code: 'far-consumers-lost',
      link: 'hub',
      broker: 'nice',
      text: /^consumers of broker nice wanted .*\(through link hub\).*whether link hub and the links of paris are up/,
    },
  ]);
  t.equal(reasons.length, 1, 'a missing local consumer is not reported');
});

t.test('a missing consumer is not reported for a queue that a link forwards without demand', async (t) => {
  const beyond = [{ link: 'hub', broker: 'paris', room: 0, isStatic: true, refusedForMs: null }];
  const links = { details: [down], remoteDemand: () => beyond, lostDemand: () => [] };
  const reasons = queueReasons(queue(3, { ready: 3 }), facts({ links }), null);
  t.match(reasons, [
    { code: 'far-consumers', text: /^link hub forwards messages of .* without demand/ },
    { code: 'link-down' },
  ]);
});

t.test('messages that another broker refuses are reported with the time of the next attempt', (t) => {
  const full = [{ link: 'hub', broker: 'paris', room: 0, isStatic: true, refusedForMs: 8000 }];
  const links = { details: [], remoteDemand: () => full, lostDemand: () => [] };
  t.match(queueReasons(queue(3, { ready: 3 }), facts({ links }), null), [
    { code: 'link-refused', retryMs: 8000, text: /^broker paris refuses .* The link tries again in 8.0 s$/ },
  ]);
  t.end();
});

t.test('messages are not about to be sent if a queue is paused, or the remote consumers have selectors', async (t) => {
  const textFor = (remote: object, paused: boolean): string | undefined => {
    const far = [{ link: 'hub', broker: 'paris', room: 5, isStatic: false, refusedForMs: null, ...remote }];
    const links = { details: [], remoteDemand: () => far, lostDemand: () => [] };
    const reasons = queueReasons({ ...queue(3, { ready: 3 }), paused }, facts({ links }), null);
    return reasons.find(({ code }) => code === 'far-consumers')?.text.split(' and can take ')[1];
  };
  t.equal(textFor({}, false), '5 messages, which are about to be sent there');
  t.equal(textFor({}, true), '5 messages when the queue is resumed');
  t.equal(
    textFor({ room: 0, isPaused: true }, false),
    'none while the queue is paused there, or its last worker is leaving',
  );
  t.equal(
    textFor({ selectors: ['a = 1', 'b = 2'] }, false),
    '5 messages, but only those that match `a = 1` or `b = 2`',
  );
});
