import type { LinkView } from '@lockstep/node';
import t from 'tap';
import type { Test } from 'tap';

import type { Certificate, RestartableServer } from '../compatibility/index.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Collector, linkTo } from './bridged-broker.ts';
import { client, findMissing, sendAll } from './links-with.ts';
import { Network } from './network.ts';

const names = ['/queue/out', '/queue/in'];

/** Starts a Lockstep broker named `local` without links, and a consumer of `/queue/in`. */
async function startLocal(t: Test): Promise<{ readonly network: Network; readonly here: Collector }> {
  const network = await Network.start([{ name: 'local' }]);
  t.teardown(async () => network.stop(!t.passing()));
  return { network, here: await Collector.of(await RawClient.connected(network.port('local')), '/queue/in') };
}

async function stateOf(network: Network, state: LinkView['state']): Promise<LinkView> {
  return until(`the link to be ${state}`, async () => {
    const [link] = await network.links('local');
    return link?.state === state && (state !== 'waiting' || link.lastError !== null) ? link : null;
  });
}

/** Defines the tests for the administration of links. `own`: a certificate that the remote broker accepts. */
export function testOperationsWith(remote: RestartableServer, own: Certificate): void {
  const link = linkTo(remote, names);

  t.test('messages pass in both directions over mutual TLS', async (t) => {
    const { network, here } = await startLocal(t);
    const secured = { ...link, uri: `ssl://127.0.0.1:${remote.tlsPort}` };
    await network.relink('local', [{ ...secured, tls: { ca: own.ca } }]);
    t.match(
      (await stateOf(network, 'waiting')).lastError?.reason,
      /certificate|closed|lost/i,
      'the remote broker requires a client certificate',
    );
    await network.relink('local', [{ ...secured, tls: own }]);
    await network.linked('local');
    const there = await Collector.of(await client(t, remote), '/queue/out');
    const localSender = await RawClient.connected(network.port('local'));
    const remoteSender = await client(t, remote);
    await Promise.all([sendAll(localSender, '/queue/out'), sendAll(remoteSender, '/queue/in')]);
    await until('all messages on both sides', () => findMissing([here]).length + findMissing([there]).length === 0);
  });

  t.test('a wrong passcode is reported in the log and the API, and can be corrected by SIGHUP', async (t) => {
    const { network, here } = await startLocal(t);
    await network.relink('local', [{ ...link, passcode: 'wrong' }]);
    const { lastError } = await stateOf(network, 'waiting');
    t.match(lastError?.reason, /refused|invalid|denied/i);
    const local = network.broker('local');
    const node = local.nodes[0]!;
    const { stdout } = await lockstep('links', '--admin', `127.0.0.1:${node.adminPort}`);
    t.match(stdout, lastError!.reason, '`lockstep links` shows the reason');
    const { input: log } = await local.logged(node, /link remote is down/);
    t.equal(log.split('link remote is down').length - 1, 1, 'the log reports the failure once');
    t.notMatch(stdout + log, 'wrong', 'neither the command nor the log shows the passcode');
    await network.relink('local', [link]);
    await network.linked('local');
    await sendAll(await client(t, remote), '/queue/in');
    await until('all messages', () => findMissing([here]).length === 0);
  });

  t.test('pausing, resuming, removing and adding a link loses no message', async (t) => {
    const { network, here } = await startLocal(t);
    await network.relink('local', [link]);
    await network.linked('local');
    const there = await Collector.of(await client(t, remote), '/queue/out');
    const { adminPort } = network.broker('local').nodes[0]!;
    const controlLink = async (what: string): Promise<void> => {
      const { code, stderr } = await lockstep(what, 'remote', '--admin', `127.0.0.1:${adminPort}`);
      t.equal(code, 0, `${what}: ${stderr}`);
    };
    const localSender = await RawClient.connected(network.port('local'));
    const remoteSender = await client(t, remote);
    const sending = Promise.all([sendAll(localSender, '/queue/out'), sendAll(remoteSender, '/queue/in')]);
    await until('the first messages on both sides', () => here.messages.length > 0 && there.messages.length > 0);
    await controlLink('pause');
    await stateOf(network, 'paused');
    await controlLink('resume');
    await stateOf(network, 'open');
    await network.relink('local', []);
    await until('the link to be gone', async () =>
      (await network.links('local')).every(({ state }) => state !== 'open'),
    );
    await network.relink('local', [link]);
    await sending;
    await until('all messages on both sides', () => findMissing([here]).length + findMissing([there]).length === 0);
  });
}
