/** Executes the steps of the Dockerfile, and runs the result as a container would. */
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import t from 'tap';

import { until } from '../harness/until.ts';
import { buildImage } from './build-image.ts';
import { root } from './manifests.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const image = await buildImage(join(root, 'deploy/container/Dockerfile'), root);
t.teardown(() => image.root.remove());

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function start(
  command: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): [() => void, Promise<Ended>] {
  const environment = { ...image.environment, ...variables };
  const child = image.root.spawn(command, { user: image.user, environment });
  const ended = Promise.all([once(child, 'close'), text(child.stdout!), text(child.stderr!)]);
  return [
    () => child.kill('SIGTERM'),
    ended.then(([[code], stdout, stderr]) => ({ code: code as number | null, stdout, stderr })),
  ];
}

async function run(command: readonly string[], variables: Readonly<Record<string, string>> = {}): Promise<Ended> {
  return start(command, variables)[1];
}

t.test('a container without users exits, and names the setting for them', async (t) => {
  const { code, stderr } = await run(image.command);
  t.equal(code, 2);
  t.match(stderr, /name users \(in `users` or LOCKSTEP_USERS\)/);
});

t.test('a container without root rights and with a read-only file system serves clients', async (t) => {
  t.match(image.user, /^[1-9]/);
  t.not((await run(['touch', '/opt/lockstep/file'])).code, 0);
  const [stop, ended] = start(image.command, { LOCKSTEP_USERS: 'ann:tea-time' });
  await until('the health check to succeed', async () => (await run(image.healthCheck)).code === 0);
  const login = { LOCKSTEP_LOGIN: 'ann', LOCKSTEP_PASSCODE: 'tea-time' };
  const uri = 'tcp://127.0.0.1:61613';
  await until('a master', async () => (await run(['lockstep', 'status'], login)).stdout.includes('master'));
  t.match(await run(['lockstep', 'send', uri, '/queue/orders', 'hello'], login), { code: 0, stderr: '' });
  const received = await run(['lockstep', 'receive', uri, '/queue/orders', '--count', '1'], login);
  t.match(received.stdout, 'hello');
  stop();
  t.match(await ended, { code: 0, stdout: '"msg":"stopped"', stderr: '' });
});
