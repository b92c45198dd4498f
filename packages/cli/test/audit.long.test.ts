/** The audit trail of a real node: in its log, in a file that is rotated, and as advisories. */
import { on } from 'node:events';
import { readFileSync, renameSync } from 'node:fs';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from './lockstep.ts';
import { started } from './program.ts';
import type { Line } from './program.ts';

const hash = 'scrypt$ln=14,r=8,p=1$+q7CHF3O1aXOB0BvibS0pw$0lrEurnHA2TCY7AvU+FLK0S36uJKIHWWFR29/kZE034';

class Subscriber {
  readonly socket: Socket;
  text = '';

  private constructor(port: number) {
    this.socket = connect(port, '127.0.0.1');
    this.socket.setEncoding('utf8').on('data', (text: string) => (this.text += text));
  }

  static async to(destination: string, port: number): Promise<Subscriber> {
    const subscriber = new Subscriber(port);
    subscriber.socket.write('CONNECT\naccept-version:1.2\nhost:h\nlogin:ann\npasscode:test\n\n\0');
    subscriber.socket.write(`SUBSCRIBE\nid:1\ndestination:${destination}\nreceipt:there\n\n\0`);
    await subscriber.waitFor('receipt-id:there');
    return subscriber;
  }

  async waitFor(text: string): Promise<void> {
    const chunks = on(this.socket, 'data', { close: ['close'] });
    while (!this.text.includes(text)) {
      const { done } = await chunks.next();
      if (done === true) throw new Error(`the connection ended before '${text}': ${this.text}`);
    }
    await chunks.return?.();
  }
}

t.test('the audit trail records admin actions, reloads and refused logins', async (t) => {
  const config = `
admin: 127.0.0.1:0
listeners: [{ stomp: 127.0.0.1:0 }]
log: { level: error, auditFile: audit.log }
users: [{ name: ann, password: '${hash}' }]
`;
  const directory = t.testdir({ 'lockstep.yaml': config, passcode: 'test', wrong: 'my-wrong-one' });
  const [file, moved] = [join(directory, 'audit.log'), join(directory, 'audit.log.1')];
  const node = started(['start', '--config', join(directory, 'lockstep.yaml'), '--data', join(directory, 'data')]);
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.ended;
  });
  const { stomp, admin } = await node.line('ready');
  const login = ['--login', 'ann', '--passcode-file', join(directory, 'passcode')];
  const wrong = ['--login', 'ann', '--passcode-file', join(directory, 'wrong')];
  const uri = `tcp://${String(stomp)}`;
  // At this log level, the node does not report its election. A client with a failover: URI waits for it.
  t.match(await lockstep(['browse', `failover:(${uri})`, '/queue/a', ...login]), { code: 0 });
  const advisories = await Subscriber.to('/topic/ActiveMQ.Advisory.Audit', Number(String(stomp).split(':')[1]));
  t.teardown(() => advisories.socket.destroy());
  t.equal((await lockstep(['send', uri, '/queue/a', 'x', ...login])).code, 0);
  t.equal((await lockstep(['send', uri, '/queue/a', 'x', ...wrong])).code, 1);
  const purged = await lockstep(['purge', 'a', '--admin', String(admin), ...login]);
  t.equal(purged.code, 0, purged.stderr);

  const refusal = { action: 'login', user: 'ann', address: /^127/, subject: 'stomp', result: 'refused' };
  const purge = { action: 'purge', user: 'ann', address: /^127/, subject: '/queue/a', result: 'done', messages: 1 };
  await advisories.waitFor('"action":"purge"');
  const bodies = advisories.text.match(/\{"advisory":.*\}/g) ?? [];
  t.match(
    bodies.map((body) => JSON.parse(body) as Line),
    [refusal, purge],
    'advisories',
  );
  renameSync(file, moved);
  node.child.kill('SIGHUP');
  await advisories.waitFor('"action":"reload"');
  node.child.kill('SIGTERM');
  const { stdout } = await node.ended;
  const linesOf = (text: string): Line[] =>
    text
      .split('\n')
      .filter((line) => line.includes('"msg":"audit"'))
      .map((line) => JSON.parse(line) as Line);
  t.match(linesOf(readFileSync(moved, 'utf8')), [refusal, purge], 'the audit file');
  t.match(
    linesOf(readFileSync(file, 'utf8')),
    [{ action: 'reload', user: null, result: 'done' }],
    'the new file after the rotation',
  );
  t.match(linesOf(stdout), [refusal, purge, { action: 'reload' }], 'the log, regardless of its level');
  t.notMatch(stdout, /my-wrong-one/);
});

t.test('a node whose audit file is on a full disk stops, and says what it could not write', async (t) => {
  const config = `
listeners: [{ stomp: 127.0.0.1:0 }]
admin: 127.0.0.1:0
log: { auditFile: /dev/full }
users: [{ name: ann, password: '${hash}' }]
`;
  const directory = t.testdir({ 'lockstep.yaml': config });
  const node = started(['start', '--config', join(directory, 'lockstep.yaml'), '--data', join(directory, 'data')]);
  t.teardown(() => node.child.kill('SIGKILL'));
  const { stomp } = await node.serving();
  for (const user of ['eve', 'joe']) await lockstep(['send', `tcp://${user}:x@${String(stomp)}`, '/queue/a', 'x']);
  t.match(await node.line('cannot write the audit file'), { path: '/dev/full', reason: /ENOSPC/ });
  node.child.kill('SIGTERM');
  const { code, stdout } = await node.ended;
  t.equal(code, 0);
  t.match(stdout, /"lines":2,"reason":"ENOSPC.*the audit file lacks lines/);
});
