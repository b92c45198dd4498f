// A hub refuses messages in transit again and again, while logs are slow, connections break and masters change.
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Net } from './sites.ts';

t.setTimeout(600_000);

const site = fc.constantFrom('sender', 'hub');
const step = fc.oneof(
  { weight: 8, arbitrary: fc.record({ type: fc.constant('apply'), site, count: fc.integer({ min: 1, max: 12 }) }) },
  {
    weight: 4,
    arbitrary: fc.record({ type: fc.constant('publish'), to: fc.nat(2), count: fc.integer({ min: 1, max: 6 }) }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('wait'), ms: fc.constantFrom(60, 200) }) },
);
const fault = fc.record({ type: fc.constantFrom('break', 'fail-over', 'stall'), site });
const steps = fc.array(fc.oneof({ weight: 25, arbitrary: step }, { weight: 1, arbitrary: fault }), {
  minLength: 100,
  maxLength: 150,
});

const destinations = ['/topic/t', '/topic/u', '/queue/q'];

/**
 * The hub and two branches want the topics, and only the queue of one branch is small. The hub's own queue is small
 * too.
 */
function startNetwork(inFlightMax: number, isOlder: boolean): Net {
  const net = new Net('sender', 'hub', 'branch', 'other');
  if (isOlder) net.tamper = (_, said) => [said.type === 'hello' ? { ...said, holdsLanes: false } : said];
  net.link('sender', 'hub', { inFlightMax, refusalPause: { ms: 50, msMax: 100 }, statics: ['/queue/q'] });
  net.link('hub', 'branch');
  net.link('hub', 'other');
  for (const one of net.sites.values()) one.featureLevel = 8;
  net.at('hub').policies.set('/forward/branch', { messagesMax: 4, whenFull: 'reject', rejectsTopics: true });
  net.at('hub').policies.set('/queue/q', { messagesMax: 4, whenFull: 'reject' });
  for (const name of ['branch', 'other']) net.at(name).subscribeDurably('s', '/topic/t,/topic/u', 'd');
  net.at('branch').subscribe('c', '/queue/q');
  net.run();
  return net;
}

t.test('the messages of a destination keep their order although the next broker refuses them for a time', (t) => {
  const property = fc.property(fc.constantFrom(5, 12, 100), fc.nat(3), steps, (inFlightMax, kind, chosen) => {
    // With an older sender, the receiver keeps the order only of topics, and not of queues.
    const isOlder = kind === 0;
    const net = startNetwork(inFlightMax, isOlder);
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
          const destination = destinations[one.to % (isOlder ? 2 : 3)]!;
          const body = `${destination.at(-1)}${sent.length}`;
          net.at('sender').publish(destination, body);
          sent.push(`${body.startsWith('q') ? 'c' : 's'} ${body}`);
        }
      net.run(10);
    }

    for (const one of net.sites.values()) one.isStopped = false;
    const wanted = { branch: sent, other: sent.filter((line) => line.startsWith('s')) };
    for (const [name, lines] of Object.entries(wanted)) {
      const { given } = net.at(name);
      for (let left = 600; left > 0 && given.length < lines.length; left--) net.run(100);
      if (byDestination(given) !== byDestination(lines))
        throw new Error(`of ${lines.length} messages, these arrived at ${name}: ${byDestination(given)}`);
    }
  });
  t.doesNotThrow(() =>
    fc.assert(property, { numRuns: isShortRun ? 15 : 200, endOnFailure: true, includeErrorInReport: true }),
  );
  t.end();
});

function byDestination(lines: readonly string[]): string {
  return lines.toSorted((one, other) => one.charCodeAt(2) - other.charCodeAt(2)).join();
}
