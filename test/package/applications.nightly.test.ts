/** Installs the tarball once in the project `application`, and uses it there with the tools that its users have. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import t from 'tap';

import { connect } from '@lockstep/client';
import { isShortRun } from '@lockstep/testkit';

import { clientPrograms } from '../harness/manual.ts';
import { freshEnvironment, npm, root, runCommand, testedTarball } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const folder = mkdtempSync(join(tmpdir(), 'lockstep-package-'));
const application = join(folder, 'application');
const run = (...command: string[]): Promise<string> => runCommand(command, { cwd: application });
const tool = (name: string): string => join(application, 'node_modules/.bin', name);
/** For the runners inside this test, whose five seconds are too short on a busy machine. */
const noTimeLimit = '--testTimeout=900000';

const tarball = await testedTarball(folder);
cpSync(join(root, 'test/package/application'), application, { recursive: true });
cpSync(join(root, 'docs/examples/reminder.test.cjs'), join(application, 'reminder.test.cjs'));
await run(...npm, 'install', '--ignore-scripts', tarball);

interface Broker {
  readonly url: string;
  readonly urls: readonly string[];
  messages(queue: string): Promise<readonly { text(): string }[]>;
  close(): Promise<void>;
}

const installed = createRequire(join(application, 'package.json'))('lockstep') as { createBroker(): Promise<Broker> };
const broker = await installed.createBroker();
t.teardown(async () => {
  await broker.close();
  rmSync(folder, { recursive: true, force: true });
});

t.test('publint and arethetypeswrong accept the package', async (t) => {
  const tools = join(root, 'test/node_modules/.bin');
  t.match(await run(join(tools, 'publint'), 'run', '--strict', tarball), 'All good!');
  t.match(await run(join(tools, 'attw'), '--no-emoji', tarball), 'No problems found');
  t.ok(existsSync(join(application, 'node_modules/lockstep/deploy/systemd/lockstep@.service')));
});

t.test("the guide's worker finishes its job when it is stopped, and returns the other messages", async (t) => {
  const [source = ''] = clientPrograms();
  const untilStopped = "await new Promise((resolve) => process.once('SIGTERM', resolve))";
  const worker = source
    .replace(/failover:\(.*?\)/, `failover:(${broker.url})`)
    .replace(/await setTimeout\(\d+\)/, untilStopped);
  writeFileSync(join(application, 'worker.mjs'), worker);
  await using client = await connect(`failover:(${broker.url})`);
  await client.sendAll('/queue/orders', ['{"number":1}', '{"number":2}', '{"number":3}']);
  const child = spawn('env', ['-u', 'NODE_OPTIONS', 'node', 'worker.mjs'], {
    cwd: application,
    env: freshEnvironment(),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(child, 'close');
  const lines: string[] = [];
  for await (const line of createInterface({ input: child.stdout })) {
    lines.push(line);
    if (line === 'order 1') child.kill('SIGTERM');
  }
  t.same(await ended, [0, null]);
  t.same(lines.sort(), ['order 1', 'ready']);
  const orders = await client.subscribe('/queue/orders');
  for (const number of [2, 3]) t.same((await orders.next()).value?.json(), { number });
});

t.test('sends without a receipt wait for the network, and timers run meanwhile', async (t) => {
  for (const url of broker.urls) {
    const sent = await run('node', 'produce.mjs', url);
    // The buffers of the system take a few MiB.
    t.ok(/^\d+\n$/.test(sent) && Number(sent) < 20_000, `${url}: '${sent}'`);
  }
});

t.test('errors of callbacks are reported, and the client goes on', async (t) => {
  const lines = (await run('node', 'throwing-callbacks.mjs', broker.url)).trim().split('\n');
  t.same(lines, ['onConnected', 'onDisconnected', 'onConnected', 'received true', 'onClosed']);
});

t.test('a client leaves no socket or timer, even if its broker hangs', async (t) => {
  const codes = { connecting: 'aborted', sending: 'closed', reconnecting: 'closed' };
  for (const url of broker.urls) {
    for (const [moment, code] of Object.entries(codes)) {
      t.equal(await run('node', 'close.mjs', url, moment), `${code}\n[]\n`, `${url}, ${moment}`);
    }
  }
});

t.test('the package leaves the process as it found it, and has one copy of each class', async (t) => {
  t.equal(await run('node', 'host.mjs'), 'unchanged\n');
});

t.test('the brokers in the workers of node:cluster have ports of their own', async (t) => {
  t.equal(new Set((await run('node', 'cluster-workers.js')).trim().split(/\s/)).size, 6);
});

t.test('Jest needs no settings, and its fake timers do not affect the package', async (t) => {
  const report: unknown = JSON.parse(
    await run(tool('jest'), '--json', '--runInBand', noTimeLimit, 'jest.test', 'reminder.test'),
  );
  t.has(report, { success: true, numPassedTests: 6 });
});

t.test('the fake timers of Vitest and of Node.js do not affect the package', async (t) => {
  await run(tool('vitest'), 'run', '--reporter=json', '--outputFile=report.json', noTimeLimit, '.test.mjs');
  const report: unknown = JSON.parse(readFileSync(join(application, 'report.json'), 'utf8'));
  t.has(report, { success: true, numPassedTests: 3 });
  t.match(await run('node', 'mock-timers.mjs'), /^200 .*"role":"master"/);
});

t.test('a program that esbuild has bundled runs without the package, and only the console is missing', async (t) => {
  const elsewhere = join(folder, 'deployed');
  mkdirSync(elsewhere);
  for (const [file, ...flags] of [
    ['app.mjs', '--format=esm'],
    ['app.cjs', '--format=cjs', '--minify'],
  ] as const) {
    const target = [`--outfile=${join(elsewhere, file)}`, '--platform=node', ...flags];
    const warnings = await run(
      'sh',
      '-c',
      '"$@" 2>&1',
      'sh',
      tool('esbuild'),
      'bundled.mjs',
      '--bundle',
      '--log-level=warning',
      ...target,
    );
    t.equal(warnings, '');
    const output = await runCommand(['node', file], { cwd: elsewhere });
    t.match(output, /starting \{"version":"\d+\.\d+\.\d+"/);
    t.match(output, /^503 The files of the console are missing/m);
  }
});

t.test('esbuild finds the modules for browsers, also with conditions of its own', async (t) => {
  for (const [entry, hasJobs] of [
    ['lockstep/client', false],
    ['lockstep/client/jobs', true],
  ] as const) {
    writeFileSync(join(application, 'page.mjs'), `import { connect } from '${entry}';\nconnect('ws://broker:80');\n`);
    for (const flags of [[], ['--conditions=production']]) {
      const page = await run(tool('esbuild'), 'page.mjs', '--bundle', '--platform=browser', ...flags);
      t.same(
        [page.includes('new WebSocket('), page.includes('job-states')],
        [true, hasJobs],
        `${entry} ${flags.join()}`,
      );
    }
  }
});

t.test(
  "the programs of the client's guide compile in strict TypeScript, given the types of their bodies",
  async (t) => {
    const files = clientPrograms().map((source, index) => {
      const typed = source.replace(/client\.(?:work|respond|request|read|job)(?=\()/g, '$&<Record<string, any>>');
      writeFileSync(join(application, `guide-${index}.mts`), typed);
      return `guide-${index}.mts`;
    });
    t.ok(files.length > 5);
    const settings = ['--strict', '--module', 'nodenext', '--target', 'es2022', '--types', 'node', '--skipLibCheck'];
    t.equal(await run(join(root, 'node_modules/.bin/tsc'), ...settings, '--noEmit', ...files), '');
  },
);

/** Uses every exported type. `@ts-expect-error` fails the compilation if the next line is correct. */
const program = `
  import { BrokerError, createBroker } from 'lockstep';
  import type { CreateBrokerOptions, EmbeddedBroker, QueuedMessage, QueueSummary } from 'lockstep';
  import { connect, HandlerError, StompClientError } from 'lockstep/client';
  import type { ClientWorker, ReceivedMessage, StompClient } from 'lockstep/client';
  import type { CloseOptions, Job, JobHandle, JobStatus, ScheduleOptions, SubmitOptions } from 'lockstep/client/jobs';

  export async function main(): Promise<unknown> {
    const options: CreateBrokerOptions = { data: './data', listeners: [{ stomp: 0 }], limits: { bodyBytes: '1MiB' } };
    const broker: EmbeddedBroker = await createBroker(options);
    const queues: readonly QueueSummary[] = await broker.queues();
    const messages: readonly QueuedMessage[] = await broker.messages(queues[0]?.name ?? '/queue/orders');
    const ids: readonly string[] = messages.map(({ id }) => id);
    const isExpected = (error: unknown): boolean => error instanceof BrokerError;
    const client: StompClient = await connect(broker.url);
    await client.send('/queue/orders', '{}');
    const receive = async (): Promise<ReceivedMessage | null> => {
      for await (const message of await client.subscribe('/queue/orders')) return message;
      return null;
    };
    const isLost = (error: unknown): boolean => error instanceof StompClientError && error.code === 'lost';
    interface Order { readonly count: number }
    await client.send<Order>('/queue/orders', { count: 1 }, { delayMs: 10 });
    const worker: ClientWorker = await client.work<Order>('/queue/orders', (job) => job.json().count.toFixed());
    await client.respond<Order, number>('/queue/prices', async (request) => request.json().count);
    const price: number = (await client.request<number>('/queue/prices', { count: 1 })).json();
    for await (const event of await client.read<Order>('/queue/log')) event.json().count.toFixed(event.offset ?? 0);
    const handle: JobHandle<number> = await client.submit<number>('/queue/orders', {}, {} satisfies SubmitOptions);
    const status: JobStatus<number> = await client.job<number>('/queue/orders', handle.id).status();
    await client.work('/queue/orders', (job: Job<Order>) => job.signal.aborted || job.progress(status.result), {
      onError: (error, job) => error.message + job.json().count,
    });
    await client.schedule('often', { destination: '/queue/orders', periodMs: 1000 } satisfies ScheduleOptions);
    await client.close({ timeoutMs: 0 } satisfies CloseOptions);
    // @ts-expect-error
    await client.schedule('both', { destination: '/queue/orders', periodMs: 1000, cron: '* * * * *' });
    // @ts-expect-error
    await client.work<Order>('/queue/orders', (job) => job.json().amount);
    // @ts-expect-error
    await client.send('/queue/orders', 7);
    // @ts-expect-error
    await createBroker({ limits: { bodyByte: 1 } });
    await client[Symbol.asyncDispose]();
    return [ids, isExpected, receive, isLost, worker, price, HandlerError];
  }
`;

t.test('TypeScript finds the types with every module setting', async (t) => {
  for (const file of ['program.ts', 'program.mts']) writeFileSync(join(application, file), program);
  const strict = ['--strict', '--exactOptionalPropertyTypes', '--noUncheckedIndexedAccess', '--skipDefaultLibCheck'];
  const newest = join(root, 'node_modules/.bin/tsc');
  const variants = [
    [tool('tsc'), '--module', 'commonjs', '--typeRoots', 'none'],
    [newest, '--module', 'nodenext', '--types', 'node', 'program.mts'],
    [newest, '--module', 'esnext', '--moduleResolution', 'bundler'],
    [tool('tsc'), '--module', 'node16', '--typeRoots', 'none', 'program.mts'],
  ] as const;
  // arethetypeswrong has checked that the types are found with each setting.
  for (const [compiler, ...settings] of isShortRun ? variants.slice(0, 2) : variants) {
    t.equal(
      await run(compiler, ...strict, '--target', 'es2022', '--noEmit', ...settings, 'program.ts'),
      '',
      settings[1],
    );
  }
});
