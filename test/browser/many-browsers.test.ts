/** Follows docs/operate/many-browsers.md with the packed package, real tokens, TLS and a real browser. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import t from 'tap';
import { parse, stringify } from 'yaml';

import type { LinkView } from '@lockstep/node';
import { isShortRun } from '@lockstep/testkit';

import { freePorts } from '../harness/free-ports.ts';
import { Guide } from '../harness/guide.ts';
import { LinkProxy } from '../harness/link-proxy.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep, ProgramRun } from '../harness/program-runs.ts';
import { startPrometheus } from '../harness/prometheus.ts';
import { until } from '../harness/until.ts';
import { prepareFolder } from '../logins/guarded-node.ts';
import { Issuer } from '../logins/issuer.ts';
import { freshEnvironment, runCommand, testedTarball } from '../package/run-command.ts';
import { Chromium } from './chromium.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const oneBroker = new Guide('docs/operate/browsers.md');
const guide = new Guide('docs/operate/many-browsers.md');
guide.next('----> hub');
const { folder, tls } = await prepareFolder(t);
const installed = join(folder, 'node_modules/lockstep');
mkdirSync(installed, { recursive: true });
await runCommand(['tar', '-xzf', await testedTarball(folder), '--strip-components=1'], { cwd: installed });

const password = (await lockstep('passwd', 'all', '--password', 'secret')).stdout.trim();
const hubPorts = await freePorts(3);

/** The services connect over TCP, and the branches over TLS at `hubPorts`. */
async function startHub(): Promise<ProcessCluster> {
  const fileOf = (id: string): string => join(folder, `hub-${id}.yaml`);
  const cluster = await ProcessCluster.prepare({
    login: 'rescue:secret',
    flagsOf: async (id) => ['--config', fileOf(id)],
  });
  for (const [i, node] of cluster.nodes.entries()) {
    const config = {
      ...patientSettings,
      tls: { cert: tls.cert, key: tls.key },
      listeners: [{ stomp: `127.0.0.1:${node.stompPort}` }, { stomps: `127.0.0.1:${hubPorts[i]}` }],
      admin: `127.0.0.1:${node.adminPort}`,
      users: [{ name: 'rescue', password, groups: ['ops'] }],
    };
    writeFileSync(fileOf(node.id), JSON.stringify(config));
    cluster.revive(node, [], true);
  }
  return cluster;
}

const [issuer, chromium, hub] = await Promise.all([Issuer.start(tls), Chromium.start(), startHub()]);
t.teardown(async () => {
  issuer.close();
  await Promise.all([chromium.stop(), hub.stop(!t.passing())]);
});

const withOwnValues = (yaml: string): string =>
  yaml
    .replaceAll('scrypt$…', () => password)
    .replace("'https://login.example.com'", `'${issuer.url}', ca: '${tls.ca}'`);

async function prepareHub(): Promise<void> {
  const settings = parse(withOwnValues(oneBroker.next('restricted:'))) as Record<string, unknown[]>;
  const added = parse(withOwnValues(guide.next('link: true'))) as Record<string, unknown[]>;
  for (const [list, entries] of Object.entries(added)) settings[list]!.unshift(...entries);
  const file = join(folder, 'browsers.yaml');
  writeFileSync(file, stringify(settings));
  const master = await hub.settled();
  await hub.logged(master, /all members support feature level/);
  const admin = `http://rescue:secret@127.0.0.1:${master.adminPort}`;
  const { code, stderr } = await lockstep('settings', 'apply', file, '--yes', '--admin', admin);
  if (code !== 0) throw new Error(`the settings of the hub were refused: ${stderr}`);
}
await prepareHub();

const script = { orders: oneBroker.next("login: 'orders'"), notifier: oneBroker.next("login: 'notifier'") };
const branchFile = withOwnValues(guide.next('networkTTL: 1'));
const broadcast = guide.next("send('/topic/news'");
/** A short run divides the times of the ticks by ten. */
const withOwnPace = (code: string): string => (isShortRun ? code.replaceAll('_000', '00') : code);
const ticker = withOwnPace(guide.next("send('/topic/tick'"));
const catchingUp = `${withOwnPace(guide.next('reloadState'))}
  Object.assign(window, { client, isSilent: () => Date.now() - lastTickMs > ${isShortRun ? 3000 : 75_000} });`;
const pageScript = oneBroker.next("from '/client.js'").replace(/^const client = .*$/m, () => catchingUp);
const scraping = guide.next('scrape_configs');
const env = { ...freshEnvironment(), BROKER: hub.failoverUri, PASSCODE: 'secret' };

function startService(name: string, source: string): ReturnType<typeof spawn> {
  writeFileSync(join(folder, `${name}.mjs`), source);
  const args = ['-u', 'NODE_OPTIONS', 'node', `${name}.mjs`];
  const child = spawn('env', args, { cwd: folder, env, stdio: ['ignore', 'ignore', 'inherit'] });
  t.teardown(() => void child.kill('SIGKILL'));
  return child;
}
const orders = startService('orders', script.orders);
startService('notifier', script.notifier);
startService('ticker', ticker);

/** The failover URI of each user's page. */
const brokerOf = new Map<string, string>();
let state = 'first state';
const server = createServer(({ url = '', headers }, response) => {
  // The first level of a page's path is its user.
  const user = new URL(headers.referer ?? url, 'http://page').pathname.slice(1);
  const files: Readonly<Record<string, () => string | Promise<string>>> = {
    '/client.js': () => readFileSync(join(installed, 'build/browser/client.js'), 'utf8'),
    '/session': () => JSON.stringify({ user, broker: brokerOf.get(user) }),
    '/state': () => state,
    '/token': () => issuer.sign({ sub: user, groups: ['customers'], aud: 'lockstep' }),
  };
  const html = `<!doctype html><button></button><script type="module">${pageScript}</script>`;
  const type = url.endsWith('.js') ? 'text/javascript' : 'text/html';
  void Promise.resolve(files[url]?.() ?? html).then((text) =>
    response.writeHead(200, { 'content-type': type }).end(text),
  );
});
await once(server.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => server.close().closeAllConnections());
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

const keyFiles = { 'public.crt': tls.cert, 'public.key': tls.key, 'node.crt': tls.cert, 'node.key': tls.key };
for (const [name, source] of Object.entries({ ...keyFiles, 'ca.crt': tls.ca }))
  copyFileSync(source, join(folder, name));

async function startBranch(name: string) {
  const [port, adminPort] = await freePorts(2);
  const line = await LinkProxy.open(hubPorts);
  t.teardown(() => line.close());
  const file = join(folder, `${name}.yaml`);
  const text = branchFile
    .replace('web1', name)
    .replace('/var/lib/lockstep', join(folder, name))
    .replace('0.0.0.0:61615', `127.0.0.1:${port}`)
    .replace('0.0.0.0:8161', `127.0.0.1:${adminPort}`)
    .replace('https://shop.example.com', origin)
    .replace(/broker-([abc])\.example:61612/g, (_, node: string) => `127.0.0.1:${line.ports['abc'.indexOf(node)]}`);
  writeFileSync(file, text);
  const run = new ProgramRun(['start', '--config', file]);
  t.teardown(async () => {
    run.child.kill('SIGKILL');
    await run.ended;
  });
  await run.line(/link hub: connected/);
  const ask = async (command: string): Promise<unknown> => {
    const admin = `https://ann:secret@127.0.0.1:${adminPort}`;
    return JSON.parse((await lockstep(command, '--json', '--admin', admin, '--ca', tls.ca)).stdout);
  };
  return { run, line, port: port!, adminPort, uri: `wss://127.0.0.1:${port}`, ask };
}
const web1 = await startBranch('web1');
const web2 = await startBranch('web2');

async function openPage(user: string, branches: readonly { readonly uri: string }[]) {
  brokerOf.set(user, `failover:(${branches.map(({ uri }) => uri).join(',')})?randomize=false`);
  const page = await chromium.open(`${origin}/${user}`);
  const holds = (condition: string): Promise<unknown> =>
    until(`${user}: ${condition}`, async () => (await page.evaluate(condition)) === true);
  await holds("document.querySelector('button')?.onclick instanceof Function");
  const shows = (text: string): Promise<unknown> => holds(`document.body.textContent.includes('${text}')`);
  const order = async (): Promise<void> => {
    await page.evaluate("document.body.replaceChildren(document.querySelector('button'))");
    await page.evaluate("document.querySelector('button').click()");
    for (const text of ['Ordered tea.', 'tea is on its way.']) await shows(text);
  };
  return { page, holds, shows, order };
}
const kim = await openPage('kim', [web1, web2]);
const lee = await openPage('lee', [web2, web1]);

t.test('a page at each branch orders, and gets its own notification and the broadcast', async (t) => {
  for (const { page } of [kim, lee])
    await page.evaluate(`import('/client.js').then(async ({ connect }) => {
      const { broker } = await (await fetch('/session')).json();
      const client = await connect(broker, { passcode: await (await fetch('/token')).text() });
      await client.work('/topic/news', (message) => document.body.append(message.text()));
    })`);
  // The reply to a command shows that the hub knows the branch's earlier subscriptions.
  await kim.order();
  await lee.order();
  const [code] = await once(startService('broadcast', broadcast), 'exit');
  t.equal(code, 0);
  for (const { page, shows } of [kim, lee]) {
    await shows('The shop closes at six');
    t.equal(String(await page.evaluate('document.body.textContent')).match(/on its way/g)!.length, 1);
  }
  t.same(guide.rest, []);
});

t.test('a branch knows only the hub', async (t) => {
  const links = (await web1.ask('links')) as readonly LinkView[];
  t.match(links, [{ name: 'hub', state: 'open' }]);
  t.notMatch(JSON.stringify(links), 'web2');
});

t.test('a command that a page repeats at its second branch takes effect once', async (t) => {
  const line = await LinkProxy.open([web1.port]);
  t.teardown(() => line.close());
  const { page, shows } = await openPage('max', [{ uri: `wss://127.0.0.1:${line.ports[0]}` }, web2]);
  const otherTab = await openPage('max', [web2]);
  await otherTab.order();
  await shows('first state');
  line.mute('far');
  await page.evaluate("void (window.sent = client.send('/queue/commands', { item: 'jam' }))");
  await otherTab.shows('jam is on its way');
  state = 'state after the reconnect';
  line.cut();
  await page.evaluate("sent.then(() => client.send('/queue/commands', { item: 'oil' }))");
  await otherTab.shows('oil is on its way');
  t.equal(String(await otherTab.page.evaluate('document.body.textContent')).match(/jam/g)!.length, 1);
  await t.resolves(shows(state));
});

t.test('a connected page reloads its state after an outage of the link', async (t) => {
  web2.line.cut();
  await lee.holds('isSilent()');
  state = 'state after the outage';
  web2.line.heal();
  await t.resolves(lee.shows(state));
});

t.test('the pages go on after the master of the hub is killed', async (t) => {
  await hub.kill(await hub.settled());
  await t.resolves(Promise.all([kim.order(), lee.order()]));
});

t.test('a page moves to another branch after its own is killed', async (t) => {
  web1.run.child.kill('SIGKILL');
  await web1.run.ended;
  await t.resolves(kim.order());
});

t.test('Prometheus reports a dead branch, and commands that expire at a branch', async (t) => {
  orders.kill('SIGKILL');
  await once(orders, 'exit');
  // The rule compares with the count of ten minutes ago.
  const rules = readFileSync(new URL('../../deploy/prometheus/lockstep-alerts.yml', import.meta.url), 'utf8');
  writeFileSync(join(folder, 'alerts.yml'), rules.replaceAll('offset 10m', 'offset 3s'));
  writeFileSync(join(folder, 'passcode'), 'secret');
  const jobs = scraping
    .replace('web1.example:8161', `127.0.0.1:${web1.adminPort}`)
    .replace('web2.example:8161', `127.0.0.1:${web2.adminPort}`);
  const global = { scrape_interval: '2s', evaluation_interval: '1s' };
  const prometheus = await startPrometheus(folder, { global, rule_files: ['alerts.yml'], ...(parse(jobs) as object) });
  t.teardown(() => prometheus.stop());
  const labelsOf = (name: string, job: string) =>
    until(name, async () => {
      await lee.page.evaluate("client.request('/queue/commands', {}, { timeoutMs: 300 }).catch(() => {})");
      const labels = (await prometheus.alerts()).map((alert) => alert.labels);
      return labels.find((one) => one['alertname'] === name && one['job'] === job) ?? null;
    });
  t.match(await labelsOf('LockstepMessagesDestroyed', 'lockstep-web2'), {
    queue: '/queue/commands',
    reason: 'expired',
  });
  await t.resolves(labelsOf('LockstepNodeDown', 'lockstep-web1'));
});
