// A hub refuses messages in transit again and again, while logs are slow, connections break and masters change.
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Net } from './sites.ts';

t.setTimeout(600_000);

const site = fc.constantFrom('sender', 'hub');
const step = fc.oneof(
  { weight: 8, arbitrary: fc.record({ type: fc.constant('apply'), site, count: fc.integer({ min: 1, max: 12 }) }) },
  { weight: 4, arbitrary: fc.record({ type: fc.constant('publish'), count: fc.integer({ min: 1, max: 6 }) }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('wait'), ms: fc.constantFrom(60, 200) }) },
);
const fault = fc.record({ type: fc.constantFrom('break', 'fail-over', 'stall'), site });
const steps = fc.array(fc.oneof({ weight: 25, arbitrary: step }, { weight: 1, arbitrary: fault }), {
  minLength: 100,
  maxLength: 150,
});

function startNetwork(inFlightMax: number): Net {
  const net = new Net('sender', 'hub', 'branch');
  net.link('sender', 'hub', { inFlightMax, refusalPause: { ms: 50, msMax: 100 } });
  net.link('hub', 'branch');
  for (const one of net.sites.values()) one.featureLevel = 8;
  net.at('hub').policies.set('/forward/branch', { messagesMax: 4, whenFull: 'reject', rejectsTopics: true });
  net.at('branch').subscribeDurably('s', '/topic/t', 'd');
  net.run();
  return net;
}

t.test('the messages of a topic keep their order although the next broker refuses them for a time', (t) => {
  const property = fc.property(fc.constantFrom(5, 12, 100), steps, (inFlightMax, chosen) => {
    const net = startNetwork(inFlightMax);
    const sent: string[] = [];
    net.at('sender').isStopped = true;
    net.at('hub').isStopped = true;
    for (const one of chosen) {
      if (one.type === 'apply') net.at(one.site).apply(one.count);
      else if (one.type === 'wait') net.nowMs += one.ms;
      // After a second without a commit, the receiver asks for the transfers again.
      else if (one.type === 'stall') net.nowMs += 1500;
      else if (one.type === 'break') net.break('sender-hub', null);
      else if (one.type === 'fail-over') net.at(one.site).changeMaster(false);
      else if (one.type === 'publish')
        for (let i = 0; i < one.count; i++) {
          net.at('sender').publish('/topic/t', `m${sent.length}`);
          sent.push(`s m${sent.length}`);
        }
      net.run(10);
    }

    for (const one of net.sites.values()) one.isStopped = false;
    const { given } = net.at('branch');
    for (let left = 600; left > 0 && given.length < sent.length; left--) net.run(100);
    if (given.join() !== sent.join()) throw new Error(`of ${sent.length} messages, these arrived: ${given.join()}`);
  });
  t.doesNotThrow(() => fc.assert(property, { numRuns: isShortRun ? 15 : 200, endOnFailure: true }));
  t.end();
});
