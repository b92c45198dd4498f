/** Follows docs/operate/browsers.md with the packed package, real tokens and a real browser. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import t from 'tap';

import { connect } from '@lockstep/client';
import type { QueueStatus } from '@lockstep/core';
import type { ConnectionView } from '@lockstep/node';

import { Guide } from '../harness/guide.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { prepareFolder } from '../logins/guarded-node.ts';
import { Issuer } from '../logins/issuer.ts';
import { freshEnvironment, runCommand, testedTarball } from '../package/run-command.ts';
import { Chromium } from './chromium.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const guide = new Guide('docs/operate/browsers.md');
const { folder, tls } = await prepareFolder(t);
const installed = join(folder, 'node_modules/lockstep');
mkdirSync(installed, { recursive: true });
await runCommand(['tar', '-xzf', await testedTarball(folder), '--strip-components=1'], { cwd: installed });

const password = (await lockstep('passwd', 'all', '--password', 'secret')).stdout.trim();
const config = JSON.stringify({ users: [{ name: 'rescue', password, groups: ['ops'] }] });
const [issuer, chromium, cluster] = await Promise.all([
  Issuer.start(tls),
  Chromium.start(),
  ProcessCluster.start({ config, login: 'rescue:secret' }),
]);
t.teardown(async () => {
  issuer.close();
  await Promise.all([chromium.stop(), cluster.stop(!t.passing())]);
});
const master = await cluster.settled();
await cluster.logged(master, /all members support feature level/);
const slave = cluster.nodes.find((node) => node !== master)!;
const adminAs = (login: string): string => `http://${login}:secret@127.0.0.1:${slave.adminPort}`;
const uriOf = (address: (node: ProcessNode) => string): string =>
  `failover:(${[master, slave].map(address).join(',')})?randomize=false`;
const tcpUri = uriOf((node) => cluster.uriOf(node));
const tokenOf = (sub: string, groups: readonly string[] = ['customers']): Promise<string> =>
  issuer.sign({ sub, groups, aud: 'lockstep' });

const settings = guide
  .next('restricted:')
  .replaceAll('scrypt$…', () => password)
  .replace("'https://login.example.com'", `'${issuer.url}', ca: '${tls.ca}'`);
writeFileSync(join(folder, 'browsers.yaml'), settings);
const applied = await lockstep(
  'settings',
  'apply',
  join(folder, 'browsers.yaml'),
  '--yes',
  '--admin',
  adminAs('rescue'),
);
if (applied.code !== 0 || applied.stderr !== '')
  throw new Error(`the settings must apply without a warning: ${applied.stderr}`);

for (const service of ['orders', 'notifier'])
  writeFileSync(join(folder, `${service}.mjs`), guide.next(`login: '${service}'`));

function startService(service: string): ChildProcess {
  const env = { ...freshEnvironment(), BROKER: tcpUri, PASSCODE: 'secret' };
  const args = ['-u', 'NODE_OPTIONS', 'node', `${service}.mjs`];
  const child = spawn('env', args, { cwd: folder, env, stdio: ['ignore', 'ignore', 'inherit'] });
  t.teardown(() => void child.kill('SIGKILL'));
  return child;
}

let orders = startService('orders');
startService('notifier');

async function stopOrders(): Promise<void> {
  orders.kill('SIGKILL');
  await once(orders, 'exit');
}

const askAsOperator = (path: string, method = 'GET'): Promise<Response> =>
  fetch(`http://127.0.0.1:${slave.adminPort}${path}`, {
    method,
    headers: { authorization: `Basic ${btoa('ann:secret')}` },
  });
const readQueue = async (name: string): Promise<Partial<QueueStatus>> =>
  (await (await askAsOperator(`/api/v1/queues/${name}`)).json()) as Partial<QueueStatus>;
const untilDepth = (name: string, depth: number): Promise<unknown> =>
  until(`${depth} messages in ${name}`, async () => ((await readQueue(name)).depth ?? 0) === depth);

const user = 'user_2abc';
let groupsOfPage = ['customers'];
/** The number of requests for a token that fail next. */
let tokenFailures = 0;
const script = guide.next("from '/client.js'");
const files: Readonly<Record<string, () => string | Promise<string>>> = {
  '/': () => `<!doctype html><button></button><script type="module">${script}</script>`,
  '/client.js': () => readFileSync(join(installed, 'build/browser/client.js'), 'utf8'),
  '/session': () => JSON.stringify({ user, broker: uriOf(({ wsPort }) => `ws://127.0.0.1:${wsPort}`) }),
  '/token': () => tokenOf(user, groupsOfPage),
};
const server = createServer(({ url = '' }, response) => {
  if (url === '/token' && tokenFailures-- > 0) return void response.writeHead(502).end('Bad Gateway');
  const type = url.endsWith('.js') ? 'text/javascript' : 'text/html';
  void Promise.resolve(files[url]?.()).then((text) => response.writeHead(200, { 'content-type': type }).end(text));
});
await once(server.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => server.close().closeAllConnections());
const page = await chromium.open(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
const shows = (condition: string): Promise<unknown> =>
  until(condition, async () => (await page.evaluate(condition)) === true);
await shows("document.querySelector('button')?.onclick instanceof Function");

t.test('a page orders and is notified, and the operator and Prometheus watch', async (t) => {
  t.same(guide.rest, []);
  await using operator = await connect(tcpUri, { login: 'ann', passcode: 'secret' });
  const all = await operator.subscribe('/topic/user.>', { ack: 'auto' });
  await page.evaluate("document.querySelector('button').click()");
  await shows("['Ordered tea.', 'tea is on its way.'].every((text) => document.body.textContent.includes(text))");
  const { value: seen } = await all[Symbol.asyncIterator]().next();
  t.equal(seen!.headers.get('destination'), '/topic/user.user_5f2abc.news');

  const metrics = (authorization: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${slave.adminPort}/metrics`, { headers: { authorization } });
  t.match(await (await metrics(`Basic ${btoa('prometheus:secret')}`)).text(), '/queue/commands');
  t.equal((await metrics(`Bearer ${await tokenOf(user)}`)).status, 403);
  const tried = await lockstep('users', 'test', '--password', await tokenOf(user), '--admin', adminAs('ann'));
  t.match(tried.stdout, /^restricted +ok[^]*\/topic\/user\.user_5f2abc\.> +read/m);
});

async function disconnectPage(): Promise<void> {
  const connections = (await (await askAsOperator('/api/v1/connections')).json()) as readonly ConnectionView[];
  const { id } = connections.find((one) => one.user === user)!;
  await askAsOperator(`/api/v1/connections/${encodeURIComponent(id)}`, 'DELETE');
}

t.test('one click is one order, although the service and the source of tokens are away', async (t) => {
  await untilDepth('commands', 0);
  await stopOrders();
  const before = (await readQueue('notifications')).account!.entered;
  await page.evaluate("document.body.replaceChildren(document.querySelector('button'))");
  await page.evaluate("document.querySelector('button').click()");
  await untilDepth('commands', 1);
  tokenFailures = 12;
  // The user comes back as one who is not restricted.
  groupsOfPage = ['customers', 'ops'];
  await disconnectPage();
  await untilDepth('commands', 2);
  groupsOfPage = ['customers'];
  await using operator = await connect(tcpUri, { login: 'ann', passcode: 'secret' });
  const marks: boolean[] = [];
  for await (const command of await operator.subscribe('/queue/commands', {
    ack: 'auto',
    headers: { browser: 'true' },
  }))
    if (marks.push(command.redelivered) === 2) break;
  t.same(marks, [false, true]);
  orders = startService('orders');
  await shows("['Ordered tea.', 'tea is on its way.'].every((text) => document.body.textContent.includes(text))");
  await untilDepth('commands', 0);
  t.equal((await readQueue('notifications')).account!.entered, before + 1);

  await using nameless = await connect(tcpUri, { passcode: await tokenOf('staff', ['customers', 'ops']) });
  await t.rejects(nameless.request('/queue/commands', { item: 'tea' }), /has no user-id/);
  await disconnectPage();
});

t.test('a page with another library learns that its correlation-id must be random', async (t) => {
  const connectFrame = `CONNECT\naccept-version:1.2\npasscode:${await tokenOf('lee')}\n\n\0`;
  const order = (id: string): Promise<unknown> => {
    const subscribe = 'SUBSCRIBE\nid:r\ndestination:/temp-queue/r\n\n\0';
    const send = `SEND\ndestination:/queue/commands\nreply-to:/temp-queue/r\ncorrelation-id:${id}\n\n{"item":"jam"}\0`;
    return page.evaluate(`new Promise((resolve) => {
      const socket = new WebSocket('ws://127.0.0.1:${slave.wsPort}', 'v12.stomp');
      socket.onopen = () => socket.send(${JSON.stringify(connectFrame)});
      socket.onmessage = async ({ data }) => {
        const frame = await new Blob([data]).text();
        if (frame.startsWith('CONNECTED')) return socket.send(${JSON.stringify(subscribe + send)});
        socket.close();
        resolve(frame);
      };
    })`);
  };
  t.match(await order('1'), /reply-error:true[^]*correlation-id must be random/);
  t.match(await order(crypto.randomUUID()), '{"ordered":"jam"}');
});

t.test('the commands of a customer never become dead letters beside those of the services', async (t) => {
  await using eve = await connect(tcpUri, { passcode: await tokenOf('eve') });
  await eve.send('/queue/commands', {}, { headers: { expires: 1 } });
  await eve.send('/queue/commands', 'no JSON');
  await untilDepth('commands', 0);
  t.equal((await readQueue('DLQ.commands')).depth, 1);
  t.notOk((await readQueue('ActiveMQ.DLQ')).depth);
});

t.test('a customer can be a worker, and adds no series to the metrics', async (t) => {
  await using kim = await connect(cluster.uriOf(slave), { passcode: await tokenOf('kim') });
  const news: string[] = [];
  await kim.work('/topic/user.kim.>', (job) => void news.push(job.text()));
  await kim.request('/queue/commands', { item: 'rice' });
  await until('the notification', () => news.includes('rice is on its way'));
  const metrics = await until('metrics without the destinations of pages', async () => {
    const text = await (await askAsOperator('/metrics')).text();
    return !/remote-temp|\/topic\/user\./.test(text) && text;
  });
  t.match(metrics, /^lockstep_topics [1-9]/m);
});

t.test('the operator learns that a further service is restricted', async (t) => {
  const add = (name: string, group: string) =>
    lockstep('users', 'add', name, '--group', group, '--password', 'secret', '--admin', adminAs('ann'));
  t.equal((await add('shipping', 'services')).stderr, '');
  t.match((await add('billing', 'billing')).stderr, /`restricted` applies to billing.*`restricted.except`/);
  await using billing = await connect(cluster.uriOf(slave), { login: 'billing', passcode: 'secret' });
  await t.rejects(billing.send('/queue/invoices', 'x'.repeat(1_500_000)), /no write permission/);
  await t.resolves(cluster.logged(slave, /"user":"billing".*a restricted user is slowed/));
});

t.test('a stranger gets nothing else, and holds up no service', async (t) => {
  await using eve = await connect(cluster.uriOf(slave), { passcode: await tokenOf('eve') });
  const closed = [
    { 'reply-to': '/queue/notifications' },
    { AMQ_SCHEDULED_CRON: '* * * * *' },
    { 'x-queue-type': 'stream', 'x-max-length-bytes': '1' },
  ];
  for (const headers of closed)
    await t.rejects(eve.send('/queue/commands', {}, { headers }), /closed to restricted users/);
  await t.rejects(eve.send('/queue/commands', {}, { headers: { 'user-id': user } }), /but the sender is user eve/);
  await t.rejects(eve.subscribe('/topic/user.user_5f2abc.>'), /no read permission/);
  await t.rejects(eve.subscribe('/topic/ActiveMQ.Advisory.>'), /is restricted/);
  await using groupless = await connect(cluster.uriOf(slave), { passcode: await tokenOf('nobody', []) });
  await t.rejects(groupless.subscribe('/topic/ActiveMQ.Advisory.>'), /is restricted/);

  const hoarder = await RawClient.accepted(
    slave.stompPort,
    `CONNECT\naccept-version:1.2\npasscode:${await tokenOf('max')}\n\n\0`,
  );
  t.teardown(() => hoarder.drop());
  hoarder.say('SUBSCRIBE\nid:r\ndestination:/temp-queue/r\nack:client\n\n\0');
  const request = 'SEND\ndestination:/queue/commands\nreply-to:/temp-queue/r\n';
  hoarder.say(`${`${request}\n{"item":"x"}\0`.repeat(120)}${request}receipt:last\n\n{"item":"x"}\0`);
  await hoarder.receipt('last');
  t.same((await eve.request('/queue/commands', { item: 'milk' })).json(), { ordered: 'milk' });
});

t.test('the page goes on after its node is killed', async (t) => {
  await cluster.kill(master);
  await page.evaluate(
    "document.body.replaceChildren(document.querySelector('button')), document.querySelector('button').click()",
  );
  await shows("['Ordered tea.', 'tea is on its way.'].every((text) => document.body.textContent.includes(text))");
  t.notMatch(await page.evaluate('document.body.textContent'), /milk|x is/);
});

t.test('a page gets many replies at once, and one of the largest size, also if they must wait', async (t) => {
  await stopOrders();
  await using service = await connect(tcpUri, { login: 'orders', passcode: 'secret' });
  await service.respond('/queue/commands', (command) => 'x'.repeat(Number(command.text())));
  const sizes = [...Array<number>(30).fill(100_000), ...Array<number>(150).fill(10), 16 * 1024 * 1024];
  const seen = await page.evaluate(`import('/client.js').then(async ({ connect }) => {
    const client = await connect('ws://127.0.0.1:${slave.wsPort}', { passcode: '${await tokenOf(user)}' });
    const ask = async (size) => (await client.request('/queue/commands', String(size), { timeoutMs: 300000 })).text().length;
    return Promise.all(${JSON.stringify(sizes)}.map(ask)).finally(() => client.close());
  })`);
  t.same(seen, sizes);

  // On loopback, the replies would leave their queue at once. Here one unacknowledged reply keeps the others in the
  // queue, as a slow network does.
  await using slow = await connect(cluster.uriOf(slave), { passcode: await tokenOf('slow') });
  const replies = await slow.subscribe('/temp-queue/r', { prefetch: 1 });
  const headers = { 'reply-to': '/temp-queue/r' };
  await Promise.all([...sizes, 0].map((size) => slow.send('/queue/commands', String(size), { headers })));
  await slow.request('/queue/commands', '0', { timeoutMs: 300_000 });
  const received = [];
  for await (const reply of replies) {
    await reply.ack();
    if (reply.text() === '') break;
    received.push(reply.text().length);
  }
  t.same(received, sizes);
});
