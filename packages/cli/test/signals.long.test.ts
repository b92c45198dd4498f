import { once } from 'node:events';

import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from './lockstep.ts';
import { Program, started } from './program.ts';

/** Starts a node that does not become ready before the test writes to its standard input. */
function starting(t: Test, more: readonly string[] = []): Program {
  const args = ['start', '--data', t.testdir({ data: {} }), '--stomp', '0', ...more];
  const program = new Program(args, { FAKE: 'starting' });
  t.teardown(() => program.child.kill('SIGKILL'));
  return program;
}

/** Starts a real node, and returns the URI for its clients. */
async function broker(t: Test): Promise<string> {
  const program = started(['start', '--data', t.testdir({}), '--stomp', '0']);
  t.teardown(() => program.child.kill('SIGKILL'));
  return `tcp://${String((await program.serving())['stomp'])}`;
}

t.test('SIGHUP during the start of a node reloads the configuration when the node is ready', async (t) => {
  const program = starting(t);
  await program.line('starting');
  program.child.kill('SIGHUP');
  program.child.stdin.write('go on\n');
  await program.line('ready');
  await program.line('reloaded users, permissions, certificates, destinations, links and log level');
  program.child.kill('SIGTERM');
  t.equal((await program.ended).code, 0);
});

t.test('SIGTERM and SIGINT during the start of a node end it with exit code 0', async (t) => {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    const program = starting(t);
    await program.line('starting');
    program.child.kill(signal);
    const { code, stdout, stderr } = await program.ended;
    t.same([code, stderr], [0, ''], signal);
    t.match(stdout, /"msg":"stopped"/);
  }
});

t.test('receive ends and acknowledges nothing more when its output or its terminal closes', async (t) => {
  const uri = await broker(t);
  const send = (...bodies: readonly string[]): Promise<unknown> => lockstep(['send', uri, '/queue/q', ...bodies]);
  const endings = {
    // `receive` notices this only when it writes.
    'its output closes': async ({ child }: Program) => {
      child.stdout.destroy();
      await send('second', 'third');
    },
    // A message that arrives before the signal is printed and acknowledged.
    'its terminal closes': async ({ child, ended }: Program) => {
      child.kill('SIGHUP');
      await ended;
      await send('second', 'third');
    },
  };
  for (const [how, end] of Object.entries(endings)) {
    const receive = started(['receive', uri, '/queue/q', '--follow', '--ack', 'client-individual']);
    const first = once(receive.child.stdout, 'data');
    await send('first');
    await first;
    await end(receive);
    const { code, stderr } = await receive.ended;
    t.same([code, stderr], [0, ''], how);
    t.equal((await lockstep(['receive', uri, '/queue/q', '--count', '2'])).stdout, 'second\nthird\n', how);
  }
});

t.test('an interrupted bench prints its results so far', async (t) => {
  const uri = await broker(t);
  const bench = started(['bench', uri, '--duration', '3600', '--warm-up', '0', '--rate', '100', '--json']);
  t.equal((await lockstep(['receive', uri, '/queue/bench'])).code, 0, 'bench is sending');
  bench.child.kill('SIGINT');
  const { code, stdout } = await bench.ended;
  t.equal(code, 0);
  t.match(JSON.parse(stdout), { sent: Number, received: Number });
});

t.test('a command does not fail if its output is closed', async (t) => {
  const program = started(['schema']);
  program.child.stdout.destroy();
  const { code, stderr } = await program.ended;
  t.same([code, stderr], [0, '']);
});

t.test('a node whose limits are longer than the timers of Node.js serves clients', async (t) => {
  const config = `
listeners: [{ stomp: 127.0.0.1:0 }, { ws: 127.0.0.1:0 }]
admin: 127.0.0.1:0
keepAlive: 365d
limits: { connectMs: 30d, sendWait: 30d, transactionAge: 30d }
cluster: { lease: 30d, masterWait: 30d }
destinations: [{ match: '>', timeToLive: 30d, deleteIdle: 30d }]
`;
  const directory = t.testdir({ 'lockstep.yaml': config });
  const node = started(['start', '--config', `${directory}/lockstep.yaml`, '--data', `${directory}/data`]);
  t.teardown(() => node.child.kill('SIGKILL'));
  const { stomp, ws } = await node.serving();
  t.match(await lockstep(['send', `ws://${String(ws)}`, '/queue/a', 'x']), { code: 0 });
  t.match(await lockstep(['receive', `tcp://${String(stomp)}`, '/queue/a']), { code: 0, stdout: 'x\n' });
  node.child.kill('SIGTERM');
  t.strictSame(await node.ended.then(({ code, stderr }) => ({ code, stderr })), { code: 0, stderr: '' });
});
