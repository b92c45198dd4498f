/** Unmodified clients of RabbitMQ that use exchanges. */
import { execFile, spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import StompClient from 'stomp-client';
import t from 'tap';
import type { Test } from 'tap';

import { killChild } from '../compatibility/index.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';

/** Writes a configuration of MCollective whose connector tries the nodes in this order, and returns its path. */
async function configure(
  file: string,
  nodes: readonly ProcessNode[],
  more: Readonly<Record<string, string>>,
): Promise<string> {
  const pool = nodes.flatMap(({ stompPort: port }, i) =>
    Object.entries({ host: '127.0.0.1', port, user: 'mco', password: 'mco' }).map(
      ([key, value]) => [`plugin.rabbitmq.pool.${i + 1}.${key}`, value] as const,
    ),
  );
  const values = {
    connector: 'rabbitmq',
    'plugin.rabbitmq.pool.size': nodes.length,
    securityprovider: 'psk',
    'plugin.psk': 'test',
    logger_type: 'console',
    loglevel: 'error',
    ...more,
  };
  await writeFile(file, [...Object.entries(values), ...pool].map(([key, value]) => `${key} = ${value}\n`).join(''));
  return file;
}

/** Discovers the server by a broadcast, and then calls it through the direct exchange. Resolves with the output. */
async function callServer(config: string): Promise<string> {
  const args = ['rpc', 'rpcutil', 'ping', '--limit-nodes', '1', '--json', '--config', config];
  return until('an answer of the MCollective server', async () => {
    const running = promisify(execFile)('mco', args);
    // `mco` would read the names of servers from its standard input.
    running.child.stdin?.end();
    const { stdout } = await running.catch(() => ({ stdout: '' }));
    return stdout.includes('pong') ? stdout : null;
  });
}

const key = '/exchange/amq.direct/alerts';

/** Connects `stomp-client`, which finds the callback of a message by its destination. */
async function subscribe(t: Test, { stompPort: port }: ProcessNode, bodies: Set<string>): Promise<StompClient> {
  const client = new StompClient({ port, reconnectOpts: { retries: 10_000, delay: 5 } });
  await new Promise<void>((resolve) => client.connect(resolve, (error) => t.fail(error.message)));
  t.teardown(
    () =>
      void client
        .disconnect()
        .stream.removeAllListeners('error')
        .on('error', () => {}),
  );
  return client.subscribe(key, (body) => bodies.add(body));
}

t.test('MCollective and stomp-client use their exchanges before and after SIGKILL of the master', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(async () => cluster.stop(!t.passing()));
  const master = await cluster.settled();
  const slaves = cluster.nodes.filter((node) => node !== master);
  const exchanges = async (...args: readonly string[]): Promise<string> => {
    const { stdout, stderr } = await lockstep('exchanges', ...args, '--admin', `127.0.0.1:${slaves[0]!.adminPort}`);
    return stdout + stderr;
  };
  await exchanges('set', 'mcollective_*', 'type=direct');
  await exchanges('set', 'mcollective_broadcast', 'type=topic');
  await exchanges('set', 'amq.direct', 'type=direct');
  t.match(await exchanges(), /1 +mcollective_broadcast +type=topic\n2 +mcollective_\* +type=direct\n3 +amq\.direct/);

  const write = async (identity: string, nodes: readonly ProcessNode[], more = {}): Promise<string> =>
    configure(join(cluster.directory, `${identity}.cfg`), nodes, { identity, ...more });
  const config = await write('web1', [master, ...slaves]);
  const server = spawn('/usr/sbin/mcollectived', ['--no-daemonize', '--config', config], { stdio: 'ignore' });
  t.teardown(async () => killChild(server));
  const [atMaster, atSlave] = [new Set<string>(), new Set<string>()];
  await subscribe(t, master, atMaster);
  const sender = await subscribe(t, slaves[0]!, atSlave);
  const reachesBoth = async (body: string): Promise<boolean> =>
    until(
      `both callbacks to get '${body}'`,
      () => sender.publish(key, body) && atMaster.has(body) && atSlave.has(body),
    );
  t.ok(await reachesBoth('before'));
  t.match(await callServer(await write('first', slaves)), '"sender":"web1"', 'with a reply to a temporary queue');

  await cluster.kill(master);
  await cluster.master(master);
  const second = await write('second', slaves.toReversed(), { 'plugin.rabbitmq.use_reply_exchange': 'true' });
  t.match(await callServer(second), '"sender":"web1"', 'with a reply to an exchange');
  // `stomp-client` knows one address.
  cluster.revive(master);
  t.ok(await reachesBoth('after'));
  t.match(
    await exchanges('remove', 'amq.direct', '--dry-run'),
    'the exchange amq.direct changes, and has 2 open subscriptions: /topic/amq.direct.alerts',
  );
});
