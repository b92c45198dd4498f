/** The guides' commands for the settings do no harm, and a change that takes something away says so first. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { ChangeResult, SettingsView } from '@lockstep/api';

import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { commandsIn, printed, printedBlock } from '../harness/manual.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { program } from '../harness/program-runs.ts';
import type { Ended } from '../harness/program-runs.ts';

t.setTimeout(0);

const variables = { LOCKSTEP_USERS: 'rescue:secret:lockstep-admins', LOCKSTEP_SECRETS_OLD: 'secret' };
const cluster = await ProcessCluster.start({ nodes: 1, launch: { variables }, login: 'rescue:secret' });
t.teardown(() => cluster.stop(!t.passing()));
const node = await cluster.settled();
const { directory } = cluster;
mkdirSync(join(directory, 'bin'));
symlinkSync(program, join(directory, 'bin/lockstep'));

const adminOf = (user: string): string => `http://${user}:secret@127.0.0.1:${node.adminPort}`;
const root = { match: '>', admin: ['lockstep-admins'] };
const question = 'apply these changes? [y/N';

/** Runs a line that begins with `lockstep`, without a terminal. */
function run(command: string, user = 'rescue'): Promise<Ended> {
  const words = command.split(' ').map((word) => word.replaceAll("'", ''));
  return lockstep(...words.slice(1), '--admin', adminOf(user));
}

/** Runs commands in a pseudo-terminal, and types the result of `answer` if they ask. */
async function runOnTerminal(
  commands: string,
  answer: () => Promise<string> | string = () => 'n',
): Promise<{ readonly code: number; readonly output: string }> {
  const PATH = `${join(directory, 'bin')}:${process.env['PATH']}`;
  const env = { ...process.env, PATH, SHELL: '/bin/sh', LOCKSTEP_ADMIN_URL: adminOf('rescue') };
  const child = spawn('script', ['-qefc', `unset NODE_OPTIONS; ${commands}`, '/dev/null'], { cwd: directory, env });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    const asked = output.split(question).length;
    output += text;
    if (output.split(question).length > asked)
      void Promise.resolve(answer()).then((keys) => child.stdin.write(`${keys}\r`));
  });
  const [code] = (await once(child, 'close')) as [number];
  return { code, output };
}

async function replaceSettings(document: object): Promise<void> {
  const body = { document, allowOpen: true, force: true };
  const answer = await cluster.ask(node, '/api/v1/settings', { method: 'POST', body });
  if (!answer.ok) throw new Error(await answer.text());
}

async function readSettings(): Promise<SettingsView['document']> {
  return ((await (await cluster.ask(node, '/api/v1/settings')).json()) as SettingsView).document;
}

async function runsHarmlessly(command: string): Promise<boolean> {
  const { code, stdout, stderr } = await run(`${command} --json`);
  if (code !== 0) throw new Error(stderr);
  const { changed, effect } = JSON.parse(stdout) as ChangeResult;
  return changed && !effect.takesAway;
}

const permissions = [{ match: '/queue/>', read: ['shop', 'ops'], write: ['shop', 'ops'] }, root];
const narrowGrant = 'lockstep permissions set /queue/orders.new read=billing';
const lostRights = 'the groups shop and ops lose read and write for /queue/orders.new';

t.test('on a terminal, only a change that takes something away asks', async (t) => {
  await replaceSettings({ permissions });
  const declined = await runOnTerminal(narrowGrant);
  t.equal(declined.code, 1);
  t.match(declined.output.split(question)[0], lostRights);
  t.same(await readSettings(), { permissions });

  const outdated = await runOnTerminal(narrowGrant, async () => {
    await run('lockstep policies set /queue/other maxMessages=1');
    return 'y';
  });
  t.match(outdated, { code: 1, output: /the change is based on revision/ }, 'the answer holds only for its preview');

  const others = `lockstep policies set /queue/a maxMessages=1 && ${narrowGrant} --yes`;
  const unasked = await runOnTerminal(others);
  t.match(unasked, { code: 0, output: lostRights });
  t.notMatch(unasked.output, question);
  const agreed = await runOnTerminal('lockstep policies remove /queue/a', () => 'y');
  t.match(agreed, { code: 0, output: /\/queue\/a loses maxMessages.*\[y\/N\].*is in force/s });
});

t.test('a question is asked again if the loss has grown, and a purge has a dry run and no question', async (t) => {
  await replaceSettings({});
  const fill = (count: number): Promise<Ended> =>
    lockstep(
      'send',
      `tcp://rescue:secret@127.0.0.1:${node.stompPort}`,
      '/queue/growing',
      'x',
      '--count',
      String(count),
    );
  await fill(12);
  const answers = [
    [90, 'y'],
    [0, 'n'],
    [1, 'y'],
    [1, 'a'],
  ] as const;
  let asked = 0;
  const answer = async (): Promise<string> => {
    const [arriving, keys] = answers[asked++]!;
    if (arriving > 0) await fill(arriving);
    return keys;
  };
  const limit = 'lockstep policies set /queue/growing maxMessages=10 whenFull=drop-oldest';
  t.match(await runOnTerminal(limit, answer), {
    code: 1,
    output: /2 messages are destroyed.*92 messages are destroyed.*also destroy what arrives meanwhile/s,
  });
  t.match(await run('lockstep purge growing --dry-run'), {
    stdout: /^a purge would delete 102 messages of \/queue\/growing; that frees [1-9]\d+ bytes/,
  });
  t.match(await runOnTerminal(limit, answer), { code: 0, output: /93 messages are destroyed.*is in force/s });
  t.match(await runOnTerminal('lockstep purge growing'), { code: 0, output: /^\d+ messages purged/ });
});

t.test('a script gets the same text as a dry run, and no question', async (t) => {
  await replaceSettings({ permissions });
  const [tried, made] = [await run(`${narrowGrant} --dry-run`), await run(narrowGrant)];
  t.match(made, { code: 0, stdout: lostRights, stderr: /^$/ });
  t.equal(made.stdout.replace(/revision \d+ is in force.*/, ''), tried.stdout.replace(/nothing was changed.*/, ''));
});

t.test('the advice for a missing permission takes no right away', async (t) => {
  const commands = commandsIn(printedBlock('operate/permissions', 'lockstep permissions set'));
  t.equal(commands.length, 2);
  for (const command of commands) {
    await replaceSettings({ permissions });
    t.ok(await runsHarmlessly(command), command);
  }
});

t.test('a queue gets the cap and the retries of the guides, in either order', async (t) => {
  const cap = printed('clients/flow-control', 'lockstep policies set');
  const retries = printed('clients/retries', 'lockstep policies set');
  for (const commands of [
    [cap, retries],
    [retries, cap],
  ]) {
    await replaceSettings({ permissions });
    for (const command of commands) t.ok(await runsHarmlessly(command), command);
    t.match((await run('lockstep queues orders')).stdout, /redeliveryDelay +1s.*maxMessages +100000/s);
  }
  await run('lockstep policies set /queue/jobs maxDeliveries=3');
  t.match((await run('lockstep policies set /queue/> maxMessages=9')).stdout, 'does not reach /queue/jobs');
});

t.test('after a conversion', async (t) => {
  const old = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(old, 'listening');
  t.teardown(() => void old.close());
  const definitions = join(import.meta.dirname, '../../examples/moving/definitions.json');
  const from = `tcp://127.0.0.1:${(old.address() as AddressInfo).port}`;
  const shop = join(directory, 'shop');
  t.equal((await lockstep('convert', definitions, '--one-broker', '--to', shop, '--from', from)).code, 0);
  t.equal((await run(`lockstep settings apply ${shop}/broker.yaml --yes`)).code, 0);
  const watch = printed('start/replacing-tools', 'lockstep permissions set');

  await t.test('the command for monitoring shows all hosts, and no settings', async (t) => {
    t.match(await run("lockstep permissions set '>' watch=monitoring"), { code: 1, stderr: "add --host '*'" });
    await run("lockstep permissions set '>' watch=lockstep-watchers --host '*'");
    t.ok(await runsHarmlessly(watch));
    await run('lockstep users add eyes --group monitoring --password secret');
    t.match((await run('lockstep hosts', 'eyes')).stdout, /^staging/m);
    t.match(await run(`${narrowGrant} --dry-run`, 'eyes'), { code: 1, stdout: /^$/, stderr: /admin/ });
  });

  await t.test('a page of queues has the policies of their own hosts', async (t) => {
    await run('lockstep policies set /queue/parked maxMessages=5 --host staging');
    const policiesAt = async (path: string): Promise<readonly unknown[]> => {
      const answer = await cluster.ask(node, `/api/v1/${path}with=policy&search=parked`);
      const { items } = (await answer.json()) as { items: readonly { policyMatch: unknown }[] };
      return items.map(({ policyMatch }) => policyMatch);
    };
    for (const host of ['/', 'staging']) t.equal((await run(`lockstep pause parked --host ${host}`)).code, 0);
    t.strictSame(await policiesAt('queues?'), ['/queue/>']);
    t.strictSame(await policiesAt('queues?host=staging&'), ['/queue/parked']);
    t.strictSame(new Set(await policiesAt('hosts/queues?')), new Set(['/queue/>', '/queue/parked']));
  });

  await t.test('the removal of the link keeps the changes since', async (t) => {
    t.equal((await run('lockstep users remove web')).code, 0);
    t.equal((await run('lockstep users passwd billing --password other')).code, 0);
    t.equal((await run('lockstep policies set /topic/news retain=300')).code, 0);
    const { links, ...rest } = await readSettings();
    t.ok(links);
    t.equal((await runOnTerminal(printedBlock('start/moving', 'lockstep settings show'))).code, 0);
    const file = join(shop, 'current.yaml');
    t.equal(statSync(file).mode & 0o077, 0);
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^links:\n(?: .*\n)*/m, ''));
    t.equal((await runOnTerminal(printedBlock('start/moving', 'apply shop/current.yaml'), () => 'y')).code, 0);
    t.same(await readSettings(), rest);
  });

  await t.test('the command for monitoring also works without virtual hosts', async (t) => {
    await replaceSettings({ users: (await readSettings())['users'], permissions });
    t.match(await run(`${watch} --dry-run`), { code: 0, stderr: /^$/ });
    t.ok(await runsHarmlessly(watch));
    t.match((await run('lockstep queues', 'eyes')).stdout, 'parked');
  });
});
