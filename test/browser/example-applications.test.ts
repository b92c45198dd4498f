/** Runs `examples/job-service` and `examples/chat` with the packed package, while nodes are killed. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { gzipSync } from 'node:zlib';

import t from 'tap';

import { connect } from '@lockstep/client';
import type { JobStatus } from '@lockstep/client';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { freshEnvironment, root, runCommand, testedTarball } from '../package/run-command.ts';
import { Chromium } from './chromium.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const folder = mkdtempSync(join(tmpdir(), 'lockstep-applications-'));
const installed = join(folder, 'node_modules/lockstep');
mkdirSync(installed, { recursive: true });
// The package has no dependencies, so this installs it.
await runCommand(['tar', '-xzf', await testedTarball(folder), '--strip-components=1'], { cwd: installed });
for (const name of ['job-service', 'chat']) cpSync(join(root, 'examples', name), folder, { recursive: true });
for (const name of ['zod', '@types']) symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name));

const config = 'destinations: [{ match: /topic/room.>, retainFor: 1h }]';
const [chromium, cluster] = await Promise.all([Chromium.start(), ProcessCluster.start({ config })]);
t.teardown(async () => {
  await Promise.all([chromium.stop(), cluster.stop(!t.passing())]);
  rmSync(folder, { recursive: true, force: true });
});

const firstMaster = await cluster.settled();
const [own, third] = cluster.nodes.filter((node) => node !== firstMaster) as [ProcessNode, ProcessNode];
/** All programs begin at the same slave. */
const uriOf = (address: (node: ProcessNode) => string): string =>
  `failover:(${[own, third, firstMaster].map(address).join(',')})?randomize=false`;
const [tcpUri, wsUri] = [uriOf((node) => cluster.uriOf(node)), uriOf(({ wsPort }) => `ws://127.0.0.1:${wsPort}`)];

function start(file: string, broker: string, limitMs = 600_000) {
  const env = { ...freshEnvironment(), BROKER: broker, PORT: '0', COUNT_MS: '500', LIMIT_MS: String(limitMs) };
  const child = spawn('env', ['-u', 'NODE_OPTIONS', 'node', file], {
    cwd: folder,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => void child.kill('SIGKILL'));
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  const ended = once(child, 'close');
  return {
    lines,
    ended,
    url: () => until(`${file} to listen`, () => /^listening at (\S+)/m.exec(lines.join('\n'))?.[1] ?? null),
    stop: (signal: NodeJS.Signals = 'SIGTERM') => (child.kill(signal), ended),
    count: (start: string) => lines.filter((line) => line.startsWith(start)).length,
  };
}

const [worker, api, pages] = [start('worker.ts', tcpUri), start('api.ts', tcpUri), start('serve.js', wsUri)];
const apiUrl = await api.url();
const page = await chromium.open(await pages.url());
const pageShows = (condition: string): Promise<unknown> =>
  until(condition, async () => (await page.evaluate(condition)) === true);
await pageShows("document.querySelector('button')?.disabled === false");
await until('the worker', () => worker.lines.length > 0);

async function call(path: string, items?: readonly string[]): Promise<[number, unknown]> {
  const response = await fetch(
    apiUrl + path,
    items === undefined ? {} : { method: 'PUT', body: JSON.stringify(items) },
  );
  return [response.status, await response.json()];
}

async function ask(url: string, method: string, body?: unknown): Promise<JobStatus & { id: string }> {
  return (await fetch(url, { method, body: JSON.stringify(body) ?? null })).json() as never;
}

const reach = (url: string, pattern: RegExp): Promise<unknown> =>
  until(String(pattern), async () => pattern.test(JSON.stringify(await ask(url, 'GET'))));

t.test('the module for browsers is small, needs nothing of Node.js, and is what bundlers find', async (t) => {
  const module = readFileSync(join(installed, 'build/browser/client.js'), 'utf8');
  const { length } = gzipSync(module);
  t.ok(length <= 24_750, `${length} bytes with gzip`);
  t.notMatch(module, 'job-states');
  for (const text of [module, readFileSync(join(installed, 'build/browser/client-jobs.js'), 'utf8')])
    t.notMatch(text, /\b(?:Buffer|process\.|require\(|import\b|node:)/);
  const find = (...conditions: string[]): Promise<string> =>
    runCommand(
      ['node', ...conditions.map((name) => `--conditions=${name}`), '-p', "require.resolve('lockstep/client')"],
      { cwd: folder },
    );
  t.match(await find('browser', 'module'), /build\/browser\/client\.js$/m);
  t.match(await find('browser'), /build\/lib\/client\.cjs$/m, 'Jest with jsdom keeps the client for Node.js');
  t.same(
    await page.evaluate("import('lockstep/client').then(Object.keys)"),
    Object.keys(await import('@lockstep/client')),
  );
});

t.test('the job service compiles with the types of the package', async (t) => {
  const settings = ['--strict', '--exactOptionalPropertyTypes', '--module', 'nodenext', '--types', 'node'];
  const files = ['--noEmit', '--allowImportingTsExtensions', 'api.ts', 'worker.ts'];
  t.equal(await runCommand([join(root, 'node_modules/.bin/tsc'), ...settings, ...files], { cwd: folder }), '');
});

t.test('no job, reply or chat message is lost when the master is killed, and then their own node', async (t) => {
  await using friend = await connect(tcpUri);
  const calls: Promise<unknown>[] = [];
  const prices: Promise<unknown>[] = [];
  let count = 0;
  const use = async (): Promise<void> => {
    const numbers = Array.from({ length: 20 }, () => ++count);
    for (const number of numbers) {
      calls.push(call(`/invoices/${number}`, ['tea', 'cake']));
      prices.push(call(`/prices/${number % 2 === 0 ? 'tea' : 'cake'}`));
      calls.push(friend.send('/topic/room.lobby', { author: 'ann', text: `<b>${number}</b> €` }));
    }
    await page.evaluate(`for (const number of [${numbers.join()}]) {
      document.forms[0].elements.text.value = number;
      document.forms[0].requestSubmit();
    }`);
  };
  for (const victim of [firstMaster, own]) {
    await use();
    // The first reply shows that the others are on their way.
    await prices.at(-20);
    await Promise.all([use(), cluster.kill(victim)]);
    await use();
    await Promise.all([...calls, ...prices]);
    if (victim === own) break;
    cluster.revive(victim);
    await cluster.connected();
  }
  const all = Array.from({ length: count }, (_, i) => i + 1);
  t.same(
    await Promise.all(prices),
    all.map((number) => [200, { euros: number % 2 === 0 ? 3 : 4 }]),
  );
  await until('all invoices', () => readdirSync(join(folder, 'invoices')).length === count);
  await pageShows(`document.querySelectorAll('li').length >= ${2 * count}`);
  const shown = (await page.evaluate("[...document.querySelectorAll('li')].map((li) => li.textContent)")) as string[];
  t.same(
    shown.filter((line) => line.startsWith('guest')),
    all.map((number) => `guest: ${number}`),
  );
  t.same(
    shown.filter((line) => !line.startsWith('guest')),
    all.map((number) => `ann: <b>${number}</b> €`),
  );
  for (const { lines } of [worker, api]) t.ok(lines.filter((line) => line.startsWith('connected')).length >= 2);
  t.notMatch(await page.evaluate("document.querySelector('p').textContent"), `:${own.wsPort}`);
});

t.test('the chat page shows messages of any form, and goes on', async (t) => {
  await using friend = await connect(tcpUri);
  await friend.sendAll('/topic/room.lobby', ['plain text', 'null', '{"author":"ann","text":"still here"}']);
  const lastLines = "[...document.querySelectorAll('li')].slice(-3).map((li) => li.textContent)";
  await pageShows(`${lastLines}.includes('ann: still here')`);
  t.same(await page.evaluate(lastLines), ['plain text', 'null', 'ann: still here']);
});

t.test('the chat page adds a burst of messages in batches', async (t) => {
  await page.evaluate(`var changes = 0;
    new MutationObserver((records) => (changes += records.length)).observe(document.querySelector('ol'), { childList: true });`);
  const burst = Array.from({ length: 100 }, (_, i) => `line ${i + 1}`);
  await using friend = await connect(tcpUri);
  await friend.sendAll('/topic/room.lobby', burst);
  const lastLines = "[...document.querySelectorAll('li')].slice(-100).map((li) => li.textContent)";
  await pageShows(`${lastLines}.includes('line 100')`);
  t.same(await page.evaluate(lastLines), burst);
  t.equal(await page.evaluate('changes < 100'), true);
});

t.test('a repeated POST makes no second statement', async (t) => {
  const { id } = await ask(`${apiUrl}/statements`, 'POST', [7000]);
  t.same(await ask(`${apiUrl}/statements`, 'POST', [7000]), { id });
  await ask(`${apiUrl}/statements/${id}`, 'DELETE');
});

t.test('statements that wait for invoices hold up no other statement, and fail after an hour', async (t) => {
  await using client = await connect(tcpUri);
  const submit = (number: number, headers = {}) =>
    client.submit('/queue/statements', { numbers: [number] }, { headers });
  const waiting = await Promise.all(Array.from({ length: 10 }, (_, i) => submit(8000 + i)));
  await call('/invoices/600', ['tea']);
  const other = await submit(600);
  await reach(`${apiUrl}/statements/${other.id}`, /"done"/);
  t.same(await other.result(), { euros: 3 });
  t.same(await Promise.all(waiting.map((job) => job.cancel())), Array(10).fill(true));

  await t.rejects((await submit(8000, { timestamp: 1 })).result(), { message: 'there is no invoice 8000' });
  const { value: deadLetter } = await (await client.subscribe('/queue/ActiveMQ.DLQ')).next();
  t.same(deadLetter?.json(), { numbers: [8000] });
  await deadLetter?.ack();
});

t.test('a corrected invoice replaces the first one', async (t) => {
  const file = join(folder, 'invoices/500.txt');
  await call('/invoices/500', ['tea']);
  t.same(await call('/invoices/500', ['cake']), [202, { number: '500' }]);
  await until('the corrected invoice', () => existsSync(file) && readFileSync(file, 'utf8') === 'cake: 4 €\n');
});

t.test('a job that is not JSON becomes a dead letter, and the worker goes on', async (t) => {
  await using client = await connect(tcpUri);
  await client.send('/queue/invoices', 'plain text');
  const deadLetters = await client.subscribe('/queue/ActiveMQ.DLQ');
  const workerEnded = worker.ended.then(() => null);
  const deadLetter = (await Promise.race([deadLetters.next(), workerEnded]))?.value;
  t.equal(deadLetter?.text(), 'plain text');
  await deadLetter?.ack();
  await until('the last report', () => worker.count('invoice plain text, attempt 1: the data is not JSON') > 0);
});

t.test(
  "an error reaches the caller, and a job that fails for good is a dead letter with the error's text",
  async (t) => {
    t.same(await call('/prices/gin'), [404, { error: 'we do not sell gin' }]);
    await call('/invoices/0', ['gin']);
    await reach(`${apiUrl}/failed-invoices`, /gin/);
    const error = { name: 'Error', message: 'we do not sell gin', code: 'unknown-item' };
    t.same(await call('/failed-invoices'), [200, [{ data: { number: '0', items: ['gin'] }, error }]]);
    t.same(await Promise.all([worker.stop(), api.stop()]), [
      [0, null],
      [0, null],
    ]);
    const reports = worker.lines.filter((line) => line.startsWith('invoice {'));
    t.same(
      // The worker's node was killed, perhaps with an acknowledgement on its way.
      reports.filter((line) => !/^invoice \{"number":"[1-9].*: the acknowledgement of .* was lost/.test(line)),
      [1, 2, 3].map((attempt) => `invoice {"number":"0","items":["gin"]}, attempt ${attempt}: we do not sell gin`),
    );
    t.equal(readFileSync(join(folder, 'invoices/1.txt'), 'utf8'), 'tea, cake: 7 €\n');
  },
);

t.test('a stopping API closes a connection that is in use, so that a proxy cannot keep it running', async (t) => {
  const stopping = start('api.ts', tcpUri);
  const url = await stopping.url();
  const isRefused = (): Promise<boolean> =>
    fetch(url, { method: 'HEAD' }).then(
      () => false,
      () => true,
    );
  await using client = await connect(tcpUri);
  await client.respond('/queue/prices', async () => {
    void stopping.stop();
    await until('the API to close its port', isRefused);
    return { euros: 3 };
  });
  const response = await fetch(`${url}/prices/tea`);
  t.same([await response.json(), response.headers.get('connection')], [{ euros: 3 }, 'close']);
  t.same(await stopping.ended, [0, null]);
});

t.test('a page sends and receives any bytes, and is told that it cannot use TCP', async (t) => {
  const result = await page.evaluate(`import('lockstep/client').then(async ({ connect }) => {
    const client = await connect('${wsUri}', { passcode: async () => 'secret' });
    const bytes = Uint8Array.from({ length: 2_000_000 }, (_, i) => i % 251);
    await client.respond('/queue/echo', (request) => request.body);
    const { body } = await client.request('/queue/echo', bytes, { headers: { 'a:ä': 'x\\\\y' }, timeoutMs: 300_000 });
    await client.send('/topic/unheard', bytes, { receipt: false });
    await client.close();
    const isSame = body.length === bytes.length && body.every((byte, i) => byte === bytes[i]);
    return [isSame, await connect('tcp://127.0.0.1:1').catch(({ code }) => code)];
  })`);
  t.same(result, [true, 'bad-uri']);
});

t.test('a page needs the whole client for handles and signals', async (t) => {
  const source = JSON.stringify(readFileSync(join(installed, 'build/browser/client-jobs.js'), 'utf8'));
  const result = await page.evaluate(`(async () => {
    const small = await (await import('lockstep/client')).connect('${wsUri}');
    const refusal = await (async () => small.submit('/queue/page', ''))().catch(({ message }) => message);
    const { connect } = await import(URL.createObjectURL(new Blob([${source}], { type: 'text/javascript' })));
    const client = await connect('${wsUri}');
    await client.work('/queue/page', (job) => (job.progress(1), [job.text(), job.signal.aborted]));
    const result = await (await client.submit('/queue/page', 'tea')).result();
    await Promise.all([small.close(), client.close()]);
    return [refusal, result];
  })()`);
  t.same(result, ['a page needs connect of lockstep/client/jobs for this', ['tea', false]]);
});

t.test('a page has a typed queue, and retries its failed jobs', async (t) => {
  const [whole, valibot] = [
    join(installed, 'build/browser/client-jobs.js'),
    new URL(import.meta.resolve('valibot')),
  ].map((file) => JSON.stringify(readFileSync(file, 'utf8')));
  const result = await page.evaluate(`(async () => {
    const load = (source) => import(URL.createObjectURL(new Blob([source], { type: 'text/javascript' })));
    const [{ connect, UnrecoverableError }, v] = [await load(${whole}), await load(${valibot})];
    const client = await connect('${wsUri}');
    const queue = client.queue('typed', { schema: v.object({ n: v.optional(v.number(), 1) }), result: v.number() });
    const refusal = await queue.send({ n: 'one' }).catch(({ code }) => code);
    let finish;
    const retried = new Promise((resolve) => (finish = resolve));
    await queue.work(({ data, redelivered }) => {
      if (!redelivered) throw new UnrecoverableError('no', { cause: new RangeError('far') });
      finish(data);
      return data.n;
    });
    const { cause } = await (await queue.submit({})).result().catch((error) => error);
    const failed = await Array.fromAsync(queue.failed());
    const outcome = [refusal, cause.cause.name, failed.map(({ error }) => error.cause), await failed[0].retry(), await retried];
    await client.close();
    return outcome;
  })()`);
  t.same(result, ['invalid-data', 'RangeError', [{ name: 'RangeError', message: 'far' }], true, { n: 1 }]);
});

t.test('a page whose timers do not fire, as in a hidden tab, keeps sending heart-beats', async (t) => {
  // Without heart-beats, the broker closes the connection after two intervals.
  const events = await page.evaluate(`import('lockstep/client').then(({ connect }) => new Promise((resolve) => {
    window.setTimeout = () => 0;
    const { send } = WebSocket.prototype;
    let beats = 0;
    WebSocket.prototype.send = function (data) {
      if (data === '\\n' && ++beats === 3) resolve('beats');
      send.call(this, data);
    };
    connect('ws://127.0.0.1:${third.wsPort}', { heartBeatMs: 4000, onDisconnected: ({ message }) => resolve(message) });
  }))`);
  t.equal(events, 'beats');
});

t.test('handles and the schedule outlive kill -9 of a worker and of the master', async (t) => {
  cluster.revive(own);
  await cluster.connected();
  const [first, front, back] = [start('worker.ts', tcpUri), start('api.ts', tcpUri), start('api.ts', tcpUri)];
  const [frontUrl, backUrl] = [await front.url(), await back.url()];
  /** One instance of the API adds the job, and the other instance follows the job's progress. */
  const add = async (...numbers: number[]): Promise<string> =>
    `${backUrl}/statements/${(await ask(`${frontUrl}/statements`, 'POST', numbers)).id}`;
  // A statement that reads this invoice runs until the test closes the pipe.
  const slowInvoice = join(folder, 'invoices/9001.txt');
  execFileSync('mkfifo', [slowInvoice]);
  const pipe = await open(slowInvoice, 'r+');
  const [early, long, endless, last] = [await add(1), await add(1, 9001), await add(9002), await add(9003)];
  await reach(early, /"done"/);
  await reach(long, /"running".*"found":1/);

  await first.stop('SIGKILL');
  const second = start('worker.ts', tcpUri);
  await until('the repetition', () => second.count('statement of 1, 9001') > 0);
  const victim = await cluster.settled();
  await cluster.kill(victim);
  rmSync(slowInvoice);
  await pipe.close();
  await ask(`${frontUrl}/invoices/9001`, 'PUT', ['tea']);
  await reach(long, /"done"/);
  await using client = await connect(tcpUri);
  const results = [early, long].map((url) => client.job('/queue/statements', url.split('/').at(-1)!).result());
  t.same(await Promise.all(results), [{ euros: 7 }, { euros: 10 }]);

  t.match(await ask(endless, 'DELETE'), { state: 'failed', error: { code: 'cancelled' } });
  const { adminPort } = await cluster.master(victim);
  const admin = async (path: string): Promise<unknown> =>
    (await fetch(`http://127.0.0.1:${adminPort}/api/v1/${path}`)).json();
  // The invoices 9002 and 9003 never come, so only the cancelled statement leaves the queue.
  await until('the removal', async () => {
    const left = JSON.stringify(await admin('queues/statements/messages'));
    return left.includes('[9003]') && !left.includes('[9002]');
  });
  const runs = second.count('count: ');
  await until('further runs', () => second.count('count: ') > runs + 1);
  t.match(await admin('jobs'), { length: 1, 0: { name: 'count' } }, 'three starts have made one schedule');
  t.same(await Promise.all([second.stop(), front.stop()]), [
    [0, null],
    [0, null],
  ]);
  t.notMatch((await ask(last, 'GET')).state, /done|failed|unknown/, 'close has left the job to another worker');
  t.equal((await fetch(`${backUrl}/statements/1-none`)).status, 404);
});

t.test('the API exits with an error and the chat page says so, when their clients give up', async (t) => {
  // Without `failover:`, a client gives up with its connection, as it otherwise does after ten refused logins.
  const node = cluster.nodes.find((one) => cluster.isRunning(one))!;
  const [lonelyApi, lonelyPages] = [
    start('api.ts', cluster.uriOf(node)),
    start('serve.js', `ws://127.0.0.1:${node.wsPort}`),
  ];
  await lonelyApi.url();
  await page.load(await lonelyPages.url());
  await pageShows("document.querySelector('button')?.disabled === false");
  await cluster.kill(node);
  await pageShows("document.querySelector('p').textContent.startsWith('stopped: ')");
  t.equal(await page.evaluate("document.querySelector('button').disabled"), true);
  await until('the reason', () => lonelyApi.count('stopped: ') > 0);
  t.same(await lonelyApi.ended, [1, null]);
});

t.test('while no broker runs, the API answers with 503, and can be stopped', async (t) => {
  const node = cluster.nodes.find((one) => cluster.isRunning(one))!;
  for (const other of cluster.nodes) if (!cluster.isRunning(other)) cluster.revive(other);
  await cluster.settled();
  const lonely = start('api.ts', `failover:(${cluster.uriOf(node)})`, 100);
  const url = await lonely.url();
  await Promise.all(cluster.nodes.map((one) => cluster.kill(one)));
  const calls = [
    fetch(`${url}/statements`, { method: 'POST', body: '[1]' }),
    fetch(`${url}/statements/1-none`),
    fetch(`${url}/statements/1-none`, { method: 'DELETE' }),
    fetch(`${url}/invoices/1`, { method: 'PUT', body: '[]' }),
    fetch(`${url}/prices/tea`),
  ];
  const statuses = (await Promise.all(calls)).map(({ status }) => status);
  t.same(statuses, [503, 503, 503, 503, 503]);
  t.same(await lonely.stop(), [0, null]);
});
