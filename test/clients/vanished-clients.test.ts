import { join } from 'node:path';
import { writeFileSync } from 'node:fs';
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import t from 'tap';
import type { Test } from 'tap';

import { patientSettings } from '../harness/patient-settings.ts';
import { program } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { VanishingHost } from '../harness/vanishing-host.ts';

const subscriber = fileURLToPath(new URL('programs/subscriber.py', import.meta.url));
const nodes = ['a', 'b', 'c'];
const members = Object.fromEntries(nodes.map((node, i) => [node, `127.0.0.1:${7001 + i}`]));

class Lines {
  readonly lines: string[] = [];
  readonly child: ChildProcess;

  constructor(child: ChildProcess) {
    this.child = child;
    createInterface({ input: child.stdout! }).on('line', (line) => this.lines.push(line));
  }

  line(pattern: RegExp): Promise<string> {
    return until(`${pattern} in ${this.lines.join('\n')}`, () => this.lines.find((line) => pattern.test(line)) ?? null);
  }
}

interface VanishingSetup {
  readonly host: VanishingHost;
  readonly logs: readonly Lines[];
  /** Starts a subscriber beside the broker, or on the host that can vanish (`far`). */
  subscriber(far: boolean, node: number): Lines;
  send(destination: string, body: string): Promise<void>;
}

/** Starts a logical broker with three nodes, which accept clients without a login. */
async function startBroker(t: Test, keepAlive: string): Promise<VanishingSetup> {
  const host = await VanishingHost.make();
  const running: Lines[] = [];
  const add = (child: ChildProcess): Lines => {
    running.push(new Lines(child));
    return running.at(-1)!;
  };
  t.teardown(async () => {
    for (const { child } of running) child.kill('SIGKILL');
    host.remove();
  });
  const directory = t.testdir({});
  const logs = nodes.map((node, i) => {
    const config = join(directory, `${node}.yaml`);
    const listeners = [{ stomp: `0.0.0.0:${6001 + i}`, anonymous: true }];
    const log = { level: 'debug' };
    writeFileSync(
      config,
      JSON.stringify({
        node,
        data: join(directory, node),
        listeners,
        log,
        keepAlive,
        cluster: { members, electionMs: patientSettings.cluster['electionMs'] },
      }),
    );
    return add(host.spawn(process.execPath, program, 'start', '--config', config));
  });
  for (const log of logs) await log.line(/"role":"(master|slave)","master":"\w"/);
  return {
    host,
    logs,
    subscriber: (far, node) => {
      const command = ['/usr/bin/python3', subscriber, host.brokerAddress, String(6001 + node), 'billing'];
      return add(far ? host.spawnFar(...command) : host.spawn(...command));
    },
    async send(destination, body) {
      const sender = add(host.spawn(process.execPath, program, 'send', 'tcp://127.0.0.1:6001', destination, body));
      await sender.line(/acknowledged by the broker/);
    },
  };
}

t.test(
  'a new connection takes over the client-id, the messages and the durable subscription of a vanished client',
  async (t) => {
    const { host, logs, subscriber, send } = await startBroker(t, '1h');
    const first = subscriber(true, 0);
    await first.line(/^CONNECTED/);
    await send('/queue/work', 'order');
    await first.line(/^MESSAGE order new/);

    const rival = subscriber(false, 1);
    t.equal(await rival.line(/^ERROR/), 'ERROR CONNECT: client-id billing is in use by another connection');

    await host.vanish();
    await send('/topic/news', 'bulletin');
    const next = subscriber(false, 2);
    await next.line(/^CONNECTED/);
    await next.line(/^MESSAGE order redelivered/);
    await next.line(/^MESSAGE bulletin/);
    t.match(await logs[0]!.line(/client silent/), /another connection takes over its client-id/);
  },
);

t.test('a node detects a vanished client, whether it has messages for the client or not', async (t) => {
  const { host, logs, subscriber, send } = await startBroker(t, '3s');
  const idle = subscriber(true, 1);
  await idle.line(/^CONNECTED/);
  await host.vanish();
  await logs[1]!.line(/"error":"timeout".*"msg":"client connection closed"/);
  await host.comeBack();

  const busy = subscriber(true, 0);
  await busy.line(/^CONNECTED/);
  await send('/queue/work', 'first');
  await busy.line(/^MESSAGE first/);
  await host.vanish();
  await send('/queue/work', 'second');
  t.match(await logs[0]!.line(/"msg":"client silent: connection closed"/), /nothing was acknowledged for 3000 ms/);
});
