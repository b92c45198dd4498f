import t from 'tap';

import { Net } from './sites.ts';

function startPair(): Net {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  return net;
}

function sendJobs(net: Net): void {
  net.at('b').subscribe('hoarder', '/queue/q');
  net.run();
  for (let i = 0; i < 10; i++) net.at('a').publish('/queue/q', `m${i}`);
  net.run(500);
}

t.test('the rate of a queue also limits the workers of a linked broker', async (t) => {
  const net = startPair();
  net.at('a').policies.set('/queue/q', { rateLimit: 4, maxUnacknowledged: 1 });
  sendJobs(net);
  t.equal(net.at('b').given.length, 4);
  net.run(2000);
  t.equal(net.at('b').given.length, 10);
});

t.test("messages from a link meet the limit of the workers' broker", async (t) => {
  const net = startPair();
  net.at('b').policies.set('/queue/q', { maxUnacknowledged: 3 });
  sendJobs(net);
  t.equal(net.at('b').given.splice(0).length, 3);
  net.at('b').end('hoarder');
  net.at('b').subscribe('worker', '/queue/q');
  net.run();
  t.equal(net.at('b').given.length, 10);
});
