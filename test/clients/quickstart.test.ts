/** The commands of README.md, the quickstart and the trial of a network, as a newcomer types them. */
import t from 'tap';

import { Guide } from '../harness/guide.ts';
import { PrivateHosts } from '../harness/private-hosts.ts';
import { Terminal } from '../harness/terminal.ts';
import { until } from '../harness/until.ts';

const hosts = await PrivateHosts.make(['host'], t.testdir({}));
t.teardown(() => hosts.remove());
const terminal = async (name: string): Promise<Terminal> => Terminal.open(hosts, 'host', '/opt/lockstep', name);

t.test('the commands of README.md work', async (t) => {
  const guide = new Guide('README.md');
  const first = await terminal('first');
  // The diagram.
  guide.next('master');
  // The second command of this block is the first one of the gate (.ci/run).
  const [cluster = '', tests = ''] = guide.next('run cluster').split('\n');
  t.match(tests, /^npx --yes pnpm@12 test /);
  first.start(cluster);
  await first.shows(/^ready failover:/m);
  first.type('s');
  await first.shows(/5 messages sent/);
  first.type('q');
  await first.shows(/stopping all nodes/);
  t.match(guide.next('lockstep/client'), 'orders.submit(');
  t.same(guide.rest, [], 'every command was run');
});

t.test('the commands of docs/start/quickstart.md work', async (t) => {
  const guide = new Guide('docs/start/quickstart.md');
  const [first, second, third] = [await terminal('one'), await terminal('two'), await terminal('three')];
  first.start(`${guide.next('run cluster')}\necho 'the ports are free'`);
  await first.shows(/^ready failover:/m);
  const output = await second.run(guide.next('lockstep send'));
  t.match(output, /^hello$/m, 'the message arrives');
  t.match(output, /master/, 'the status names the master');
  // The suite's runner has packed already. The worker's file goes into a folder that only this host sees.
  await second.run(`cat > .lockstep/worker.mjs <<'END'\n${guide.next('client.work(')}END`);
  second.start(guide.next('node worker.mjs').replace(/^npx --yes pnpm@12 pack\b.*/, 'cd .lockstep'));
  const producer = guide.next('lockstep send');
  await third.run(producer);
  t.match(await second.shows(/^5$/m), /1\s+2\s+3\s+4\s+5/, 'the consumer gets the messages');
  // The consumer prints a message before it acknowledges it. Without the ACK, the next master delivers it again.
  await until('all messages to be acknowledged', async () =>
    (await third.run('node packages/broker/bin/lockstep.js queues --json')).includes('"/queue/orders","depth":0,'),
  );
  // On a busy machine, the master may just have stepped down.
  await until('the master to be killed', async () => {
    first.type('k');
    return (await first.shows(/was killed|there is no master to kill/)).endsWith('was killed');
  });
  await first.shows(/is the master/);
  await third.run(producer);
  t.match(await second.shows(/^5$/m), /1\s+2\s+3\s+4\s+5/, 'the consumer gets messages from the next master');
  first.type('r');
  await first.shows(/([abc]) was restarted[^]*\1 is a slave/);
  await third.run('kill -9 $(head -n 1 .lockstep/cluster/a/lock)');
  await first.shows(/a was ended by SIGKILL/);
  const status = await third.run('node packages/broker/bin/lockstep.js status');
  t.match(status, /node a does not answer, so node ([bc]) was asked.*broker lockstep: node \1 /s);
  first.type('q');
  await first.shows(/the ports are free/);
  t.same(guide.rest, [], 'every command was run');
});

t.test('the trial of a network works', async (t) => {
  const guide = new Guide('docs/operate/networks.md', 'Try a network on one machine');
  const [first, second] = [await terminal('four'), await terminal('five')];
  first.start(guide.next('--brokers 3'));
  await first.shows(/^network: http:\/\/127.0.0.1:8161\/#\/links/m);
  let output = await second.run(guide.next('/queue/jobs --follow'));
  const jobs = guide.next('lockstep links');
  const repeatUntil = async (commands: string, wanted: RegExp): Promise<unknown> =>
    until(`${wanted}`, async () => wanted.test((output += await second.run(commands))));
  await repeatUntil(jobs, /a got job.*b got job|b got job.*a got job/s);
  // The links are listed in the order in which they have connected.
  const lastTable = output.slice(output.lastIndexOf('link  state'));
  t.match(lastTable, /^a\/c +up .* 0 +0 +0\s/m, 'nothing reaches c from a');
  t.match(lastTable, /^b\/c +up .* 0 +0 +0\s/m, 'nothing reaches c from b');
  await second.run(guide.next('c got'));
  await repeatUntil(jobs, /c got job/);
  await second.run(guide.next('/topic/news --follow'));
  await repeatUntil(guide.next('/topic/news extra'), /(?:extra.*){3}/s);
  first.type('b');
  await first.shows(/broker b was stopped/);
  first.type('b');
  await first.shows(/b1 is the master/);
  t.same(guide.rest, [], 'every command was run');
});
