import { once } from 'node:events';
import { connect } from 'node:net';

import t from 'tap';

import { started } from './program.ts';
import type { Line } from './program.ts';

const clientCount = 300;

t.test('log lines about bad clients are folded with a complete count', async (t) => {
  const program = started(['start', '--data', t.testdir({}), '--stomp', '0', '--ws', '0']);
  t.teardown(() => program.child.kill('SIGKILL'));
  const ready = await program.serving();
  for (const [listener, bytes] of [
    ['stomp', 'NONSENSE\n\n\0'],
    ['ws', 'NONSENSE\n\n\0'],
  ] as const) {
    const port = Number(String(ready[listener]).split(':')[1]);
    for (let i = 0; i < clientCount; i++) {
      const socket = connect(port, '127.0.0.1').on('error', () => {});
      socket.resume().end(bytes);
      await once(socket, 'close');
    }
  }
  program.child.kill('SIGTERM');
  const { stdout } = await program.ended;
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  for (const message of ['client refused, connection closed', 'rejected a client']) {
    const about = lines.filter(({ msg }) => msg === message);
    const count = about.reduce((sum, { folded }) => sum + Number(folded ?? 1), 0);
    t.equal(count, clientCount, message);
    t.ok(about.length < clientCount / 10, `${about.length} lines`);
    t.match(about.at(-1), { client: /^127\.0\.0\.1:\d+$/ });
  }
});
