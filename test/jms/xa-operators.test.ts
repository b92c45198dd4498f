/** What operators do with XA branches: in the console, with commands, and after a restore. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import type { XaBranchView } from '@lockstep/node';
import t from 'tap';

import { OpenConsole, startBrowser } from '../browser/console/open-console.ts';
import { lockstep } from '../harness/commands.ts';
import { until } from '../harness/until.ts';
import { startJava } from './java.ts';
import { JmsClient, nextText } from './jms-client.ts';
import { depthAt, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { XaSession } from './xa-session.ts';
import type { Ended } from '../harness/program-runs.ts';

t.setTimeout(0);
const java = startJava(t, '6');
const cluster = await startJmsCluster({ nodes: 3 });
t.teardown(async () => cluster.stop(!t.passing()));
const master = await cluster.connected();
const slave = cluster.nodes.find((node) => node !== master)!;

async function run(...args: readonly string[]): Promise<Ended> {
  return lockstep(...args, '--admin', `127.0.0.1:${slave.adminPort}`);
}

async function openManager(): Promise<XaSession> {
  return XaSession.open(await JmsClient.connect(java, openWireUriOf(slave), { isXa: true }));
}

async function listBranches(): Promise<readonly XaBranchView[]> {
  return (await (await cluster.ask(slave, '/api/v1/xa')).json()) as XaBranchView[];
}

/** Prepares a branch that turns an order in the queue `name` into an invoice, and resolves with the branch's id. */
async function prepare(name: string): Promise<string> {
  const xa = await openManager();
  await xa.within('order', async (session) => session.send(name, 'order'));
  await xa.commitInOnePhase('order');
  const consumer = await xa.session.consumer(name);
  await xa.within(name, async (session) => session.send(`${name}.out`, await nextText(consumer)));
  t.equal(await xa.prepare(name), 'XA_OK');
  await xa.session.client.close();
  return (await listBranches()).at(-1)!.id;
}

async function depthsOf(name: string): Promise<readonly number[]> {
  return [await depthAt(cluster, name), await depthAt(cluster, `${name}.out`)];
}

await t.test('an operator sees what a branch holds, and decides it', async (t) => {
  const id = await prepare('cli');
  t.match((await run('xa')).stdout, new RegExp(`^${id} +prepared .* /queue/cli \\(1\\) +/queue/cli.out \\(1\\) `, 'm'));
  const explained = (await run('explain', '/queue/cli')).stdout;
  const [, message] = new RegExp(`XA branch ${id} has acknowledged message (\\d+)`).exec(explained) ?? [];
  t.notMatch(explained, 'still storing');
  t.match((await run('explain', message!)).stdout, `XA branch ${id} has acknowledged`);
  t.match((await run('explain', '/queue/cli.out')).stdout, 'will add 1 message');
  t.match(await run('xa', 'forget', id), { code: 1, stderr: /is not decided/ });
  await run('purge', 'cli', '--yes');
  t.strictSame(await depthsOf('cli'), [1, 0], 'a purge leaves its message');

  t.match(await run('xa', 'commit', id), { code: 0, stdout: /is committed/ });
  await until('the invoice', async () => (await depthsOf('cli')).join() === '0,1');
  t.match(await run('xa', 'rollback', id), { code: 1, stderr: /already been committed by an operator/ });
  const manager = await openManager();
  t.strictSame(await manager.recover(), ['cli']);
  t.strictSame([await manager.rollback('cli'), await manager.forget('cli')], ['XA_HEURCOM', 'XA_OK']);
  t.match(await run('xa', 'commit', id), { code: 1, stderr: /there is no XA branch/ });
});

await t.test('the console decides a branch', async (t) => {
  const id = await prepare('console');
  const browser = await startBrowser();
  t.teardown(async () => browser.close());
  const page = await OpenConsole.at(browser, slave);
  await page.go('xa');
  await page.press(`Roll back… ${id}`);
  t.match((await page.confirm('Roll it back')).warned, 'delivers 1 message from /queue/console again');
  t.equal(await (await openManager()).commit('console'), 'XA_HEURRB');
  await page.page.getByText('rolled back by an operator').waitFor();
  t.strictSame([await page.accessibilityProblems(), await page.overflow()], [[], 0]);
  await page.press(`Forget… ${id}`);
  await page.confirm('Forget it');
  t.strictSame([await listBranches(), await depthsOf('console')], [[], [1, 0]]);
});

await t.test('a restore revives a committed branch, which only an operator rolls back', async (t) => {
  const ids = [await prepare('lost'), await prepare('known')];
  const [backup, exported] = [join(cluster.directory, 'backup'), join(cluster.directory, 'export')];
  await run('backup', backup);
  await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
  t.match(await lockstep('export', master.data, exported), { code: 1, stderr: `XA branches ${ids.join(', ')}` });
  t.notOk(existsSync(exported));
  for (const { data } of cluster.nodes) rmSync(data, { recursive: true });
  t.match(await lockstep('restore', backup, '--data', slave.data, '--node', slave.id, '--yes'), { code: 0 });
  cluster.revive(slave);
  await until('the alarm', async () => (await run('alarms')).stdout.includes(`XA branches ${ids.join(' and ')} were`));

  const manager = await openManager();
  t.strictSame(await manager.recover(), ['known', 'lost']);
  t.strictSame([await manager.rollback('lost'), await manager.commit('known')], ['XAER_RMFAIL', 'XA_OK']);
  t.match(await run('xa', 'commit', ids[0]!), { code: 0 });
  for (const name of ['lost', 'known']) await until('the invoice', async () => (await depthsOf(name)).join() === '0,1');
  await until('the end of the alarm', async () => !(await run('alarms')).stdout.includes('XA'));
});
