/** The installed package serves a JMS client and a STOMP client, which exchange messages through a fail-over. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import t from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { startJava } from '../jms/java.ts';
import { JmsClient, nextText } from '../jms/jms-client.ts';
import { failoverUriOf, openWireUriOf, startJmsCluster } from '../jms/jms-cluster.ts';
import { npm, root, runCommand, testedTarball } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

for (const source of ['tarball', 'git']) {
  t.test(`installed from ${source}`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'lockstep-install-'));
    t.teardown(() => rmSync(folder, { recursive: true, force: true }));
    writeFileSync(join(folder, 'package.json'), '{ "private": true }');
    const address = source === 'git' ? `git+${pathToFileURL(root).href}` : await testedTarball(folder);
    await runCommand([...npm, 'install', '--allow-git=root', address], { cwd: folder });

    const build = join(folder, 'node_modules/lockstep/packages/broker/bin/lockstep.js');
    const cluster = await startJmsCluster({ nodes: 3, launch: { build } });
    t.teardown(async () => cluster.stop(!t.passing()));
    const master = await cluster.settled();
    const slaves = cluster.nodes.filter((one) => one !== master);
    const jms = await JmsClient.connect(startJava(t, '6'), failoverUriOf([master, ...slaves].map(openWireUriOf)));
    const session = await jms.session();
    const stomp = await RawClient.connected(slaves[0]!.stompPort);
    t.teardown(() => stomp.drop());

    await session.send('from-jms', 'before');
    stomp.say('SEND\ndestination:/queue/from-stomp\nreceipt:sent\n\nhello\0');
    await stomp.receipt('sent');
    await cluster.kill(master);
    await session.send('from-jms', 'after');

    t.equal(await nextText(await session.consumer('from-stomp')), 'hello');
    stomp.say('SUBSCRIBE\nid:0\ndestination:/queue/from-jms\n\n\0');
    await until('both messages', () => stomp.count('MESSAGE') >= 2);
    const received = stomp.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
    t.strictSame(received, ['before', 'after']);
    await jms.close();
  });
}
