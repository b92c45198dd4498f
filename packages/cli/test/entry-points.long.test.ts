/** A real node with every kind of listener, users and permissions, as its clients see it, and its reload by SIGHUP. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get, request } from 'node:https';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';

import t from 'tap';
import type { Test } from 'tap';
import { WebSocket } from 'ws';

import { damageCertificate, makeAuthority, makeCertificate } from '@lockstep/platform/testing';

import { lockstep } from './lockstep.ts';
import { started } from './program.ts';
import type { Ended, Line, Program } from './program.ts';

const authority = await makeAuthority('ours');
const other = await makeAuthority('theirs');
const host = await makeCertificate(authority, { name: 'broker', dns: ['localhost'] });
const ann = await makeCertificate(authority, { name: 'ann' });

async function hashed(password: string): Promise<string> {
  const { stdout } = await lockstep(['passwd', 'anybody', '--password', password]);
  return stdout.trim();
}

const secret = await hashed('secret');
const changed = await hashed('changed');

function configuration(passwords: { readonly ann: string }, permissions: string, more = ''): string {
  return `
data: data
tls: { cert: host.crt, key: host.key, ca: ca.crt }
listeners:
  - stomp: localhost:0
  - stomps: localhost:0
    clientCertificates: optional
  - ws: localhost:0
  - wss: localhost:0
admin: { listen: localhost:0, tls: true }
users:
  - { name: ann, password: "${passwords.ann}", groups: [ops] }
  - { name: bob, password: "${secret}" }
permissions: ${permissions}
${more}`;
}

const EVERYTHING =
  '[{ match: "/queue/public.>", read: ["*"], write: ["*"] }, { match: ">", read: [ops], write: [ops] }]';

class Bench {
  readonly directory: string;
  readonly program: Program;
  readonly #ready: Line;

  private constructor(directory: string, program: Program, ready: Line) {
    this.directory = directory;
    this.program = program;
    this.#ready = ready;
  }

  static async start(t: Test, { cert, key } = host): Promise<Bench> {
    const directory = t.testdir({
      'host.crt': Buffer.from(cert).toString(),
      'host.key': Buffer.from(key).toString(),
      'ca.crt': authority.cert,
      'other.crt': other.cert,
      passcode: 'secret\n',
      'lockstep.yaml': configuration({ ann: secret }, EVERYTHING),
    });
    const program = started(['start', '--config', join(directory, 'lockstep.yaml')]);
    t.teardown(() => program.child.kill('SIGKILL'));
    const ready = await program.serving();
    return new Bench(directory, program, ready);
  }

  /** Returns the port of a kind of listener. */
  port(kind: string): number {
    return Number(String(this.#ready[kind]).split(':').at(-1));
  }

  uri(kind: 'stomp' | 'stomps' | 'ws' | 'wss'): string {
    const scheme = { stomp: 'tcp', stomps: 'ssl', ws: 'ws', wss: 'wss' }[kind];
    return `${scheme}://localhost:${this.port(kind)}`;
  }

  file(name: string): string {
    return join(this.directory, name);
  }

  login(name: string): string[] {
    return ['--login', name, '--passcode-file', this.file('passcode'), '--ca', this.file('ca.crt')];
  }

  /** Writes the configuration and sends SIGHUP. Resolves to the log line with the result. */
  async reload(yaml: string): Promise<Line> {
    await writeFile(this.file('lockstep.yaml'), yaml);
    return new Promise((resolve) => {
      createInterface({ input: this.program.child.stdout }).on('line', (text) => {
        const line = JSON.parse(text) as Line;
        if (/^(the configuration|some changed|reloaded users)/.test(String(line['msg']))) resolve(line);
      });
      this.program.child.kill('SIGHUP');
    });
  }
}

t.test('clients can use each kind of listener, and CONNECTED has a failover URI of that kind', async (t) => {
  const bench = await Bench.start(t);
  for (const kind of ['stomp', 'stomps', 'ws', 'wss'] as const) {
    const sent = await lockstep(['send', bench.uri(kind), '/queue/a', `by ${kind}`, ...bench.login('ann')]);
    t.equal(sent.code, 0, sent.stderr);
  }
  const received = await lockstep(['receive', bench.uri('wss'), '/queue/a', '--count', '4', ...bench.login('ann')]);
  t.equal(received.stdout, 'by stomp\nby stomps\nby ws\nby wss\n');
  const environment = { LOCKSTEP_LOGIN: 'ann', LOCKSTEP_PASSCODE: 'secret' };
  t.equal((await lockstep(['send', bench.uri('ws'), '/queue/a', 'x'], environment)).code, 0);
  const socket = connect({ host: 'localhost', port: bench.port('stomp') });
  t.teardown(() => socket.destroy());
  socket.write('CONNECT\naccept-version:1.2\nhost:x\nlogin:ann\npasscode:secret\n\n\0');
  const [connected] = (await once(socket, 'data')) as [Buffer];
  t.match(connected.toString(), `failover:failover:(tcp://localhost:${bench.port('stomp')})\n`);
  const page = new WebSocket(bench.uri('wss'), { ca: authority.cert });
  t.teardown(() => page.terminate());
  await once(page, 'open');
  page.send('CONNECT\naccept-version:1.2\nhost:x\nlogin:ann\npasscode:secret\n\n\0');
  const [secure] = (await once(page, 'message')) as [Buffer];
  t.match(secure.toString(), `failover:failover:(wss://localhost:${bench.port('wss')})\n`);
});

t.test('a WebSocket message above the limit gets an ERROR that names the limit', async (t) => {
  const bench = await Bench.start(t);
  const page = new WebSocket(bench.uri('ws'));
  t.teardown(() => page.terminate());
  await once(page, 'open');
  const frames: string[] = [];
  page.on('message', (data: Buffer) => frames.push(data.toString()));
  const closed = once(page, 'close');
  page.send('CONNECT\naccept-version:1.2\nhost:x\nlogin:ann\npasscode:secret\n\n\0');
  await once(page, 'message');
  page.send('SEND\ndestination:/queue/a\nreceipt:before\n\nx\0');
  page.send(Buffer.concat([Buffer.from('SEND\ndestination:/queue/a\n\n'), Buffer.alloc(17 * 1024 * 1024, 'x')]));
  const [code] = (await closed) as [number];
  t.equal(code, 1009);
  t.match(frames[1], /^RECEIPT\nreceipt-id:before\n/, 'the frame before it is answered first');
  t.match(frames[2], /^ERROR\n.*a body may have 16777216 bytes[^]*limits\.bodyBytes/);

  const splitter = new WebSocket(bench.uri('ws'));
  t.teardown(() => splitter.terminate());
  await once(splitter, 'open');
  const [error, end] = [once(splitter, 'message'), once(splitter, 'close')];
  for (let n = 0; n <= 16_384; n++) splitter.send('\n', { fin: false });
  t.match(String(await error), /^ERROR\n.*more than 16384 fragments/);
  t.match(String(await end), /^1008,a message has more than 16384 fragments/);
});

t.test('refused logins, permissions and certificates are explained', async (t) => {
  const bench = await Bench.start(t);
  const [uri, secure] = [bench.uri('stomp'), bench.uri('stomps')];
  const cases: readonly (readonly [string[], number, RegExp])[] = [
    [['send', uri, 'a', 'x'], 1, /the broker refused: CONNECT: this broker asks for a login and a passcode/],
    [['send', uri, 'a', 'x', ...bench.login('')], 1, /this broker asks for a login and a passcode/],
    [['send', uri, 'a', 'x', ...bench.login('eve')], 1, /refused: CONNECT: no user eve with this passcode/],
    [['send', uri, 'a', 'x', ...bench.login('bob')], 1, /refused: SEND \/queue\/a: user bob has no write permission/],
    [['receive', uri, 'a', ...bench.login('bob')], 1, /refused: SUBSCRIBE \/queue\/a: user bob has no read permission/],
    [
      ['send', secure, 'a', 'x', '--ca', bench.file('other.crt')],
      1,
      /localhost:\d+ is not trusted: its certificate is signed by an authority that this node does not trust; name the trusted authorities with --ca/,
    ],
    [['send', bench.uri('wss'), 'a', 'x', '--ca', bench.file('other.crt')], 1, /is not trusted/],
    [
      ['send', secure.replace('localhost', '127.0.0.1'), 'a', 'x', ...bench.login('ann')],
      1,
      /is not trusted: .*IP: 127\.0\.0\.1 is not in.*; connect to one of the names in its certificate/,
    ],
    [['send', secure, 'a', 'x', '--ca', '/nowhere'], 2, /--ca: cannot read \/nowhere: the file does not exist/],
  ];
  for (const [args, code, expected] of cases) {
    const { code: exit, stderr } = await lockstep(args);
    t.equal(exit, code, args.join(' '));
    t.match(stderr, expected);
  }
  t.equal((await lockstep(['send', uri, 'public.x', 'x', ...bench.login('bob')])).code, 0);
});

t.test('check-config and clients name the day on which a certificate expired', async (t) => {
  const expired = await makeCertificate(authority, { name: 'broker', dns: ['localhost'], expired: true });
  const day = new Date(new X509Certificate(expired.cert).validTo).toISOString().slice(0, 10);
  const bench = await Bench.start(t, expired);
  t.match(await lockstep(['check-config', bench.file('lockstep.yaml')]), {
    code: 2,
    stderr: new RegExp(`the certificate of .tls. .* expired on ${day}: replace it`),
  });
  for (const args of [
    ['send', bench.uri('stomps'), 'a', 'x'],
    ['send', bench.uri('wss'), 'a', 'x'],
    ['status', '--admin', `https://localhost:${bench.port('admin')}`],
  ]) {
    const stderr = new RegExp(`is not trusted: its certificate expired on ${day}; renew the certificate`);
    t.match(await lockstep([...args, ...bench.login('ann')]), { code: 1, stderr }, args.join(' '));
  }
});

t.test('a client certificate replaces the login', async (t) => {
  const bench = await Bench.start(t);
  const socket = connectTls({
    host: 'localhost',
    port: bench.port('stomps'),
    ca: authority.cert,
    cert: Buffer.from(ann.cert),
    key: Buffer.from(ann.key),
  });
  t.teardown(() => socket.destroy());
  socket.write('CONNECT\naccept-version:1.2\nhost:x\n\n\0SEND\ndestination:/queue/a\nreceipt:r\n\n\0');
  let text = '';
  for await (const chunk of socket) {
    text += String(chunk);
    if (text.includes('RECEIPT')) break;
  }
  t.match(text, /^CONNECTED\n[^]*RECEIPT\nreceipt-id:r\n/);
});

/** Logs in and sends a message. Returns the answer up to the receipt or the end of the connection. */
async function answer(socket: Socket, passcode: string): Promise<string> {
  socket.on('error', () => {});
  socket.write(`CONNECT\naccept-version:1.2\nhost:x\nlogin:ann\npasscode:${passcode}\n\n\0`);
  socket.write('SEND\ndestination:/queue/a\nreceipt:r\n\n\0');
  let text = '';
  for await (const chunk of socket) {
    text += String(chunk);
    if (text.includes('RECEIPT')) break;
  }
  return text;
}

/** Returns the answer of the admin port to a client that trusts this authority, or the code of the error. */
async function health(bench: Bench, ca: string): Promise<string> {
  const request = get({ host: 'localhost', port: bench.port('admin'), path: '/healthz', ca, agent: false });
  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return await text(response);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? '';
  }
}

t.test('the admin port with TLS serves only HTTPS and sets a secure cookie', async (t) => {
  const bench = await Bench.start(t);
  t.equal(await health(bench, authority.cert), '{"status":"well"}');
  t.equal(await health(bench, other.cert), 'UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  const status = (scheme: string, ca: string): Promise<Ended> => {
    const admin = `${scheme}://ann:secret@localhost:${bench.port('admin')}`;
    return lockstep(['status', '--admin', admin, '--ca', bench.file(ca)]);
  };
  t.match(await status('https', 'ca.crt'), { code: 0, stdout: /is the master/ });
  t.match(await status('https', 'other.crt'), {
    code: 1,
    stderr: /is not trusted: .*; name the trusted authorities with --ca/,
  });
  t.match(await status('http', 'ca.crt'), { code: 3, stderr: /if it uses HTTPS, try --admin https:/ });
  const path = '/api/v1/session';
  const headers = { 'content-type': 'application/json' };
  const options = { host: 'localhost', port: bench.port('admin'), path, ca: authority.cert, method: 'POST', headers };
  const login = request(options).end(JSON.stringify({ login: 'ann', passcode: 'secret' }));
  const [answered] = (await once(login, 'response')) as [IncomingMessage];
  t.match(answered.headers['set-cookie'], [/; Secure$/]);
});

t.test('SIGHUP reloads users, permissions, certificates and log level, unless a file is invalid', async (t) => {
  const bench = await Bench.start(t);
  const sending = (passcode: string): Promise<string> =>
    answer(connect({ host: 'localhost', port: bench.port('stomp') }), passcode);
  const idle = connect({ host: 'localhost', port: bench.port('stomp') });
  t.teardown(() => idle.destroy());
  idle.write('CONNECT\naccept-version:1.2\nhost:x\nlogin:ann\npasscode:secret\n\n\0');
  await once(idle, 'data');
  const bad = await bench.reload('users: [{ name: ann, password: secret }]');
  t.match(bad, { level: 'error', why: /lockstep\.yaml:1:22: users\.0\.password: must be a hash/ });
  t.match(await sending('secret'), /RECEIPT/, 'the old passcode is still valid');
  const renewed = await makeCertificate(other, { name: 'broker', dns: ['localhost'] });
  await writeFile(bench.file('host.crt'), renewed.cert);
  const mismatch = await bench.reload(configuration({ ann: changed }, EVERYTHING));
  t.match(mismatch, { level: 'error', why: /tls\.key: .*host\.key is not the private key of/ });
  t.match(await sending('secret'), /RECEIPT/, 'no part of the configuration is applied');
  await writeFile(bench.file('host.key'), renewed.key);
  await writeFile(bench.file('ca.crt'), `${authority.cert}\n${damageCertificate(other.cert)}`);
  const damaged = await bench.reload(configuration({ ann: changed }, EVERYTHING));
  t.match(damaged, { level: 'error', why: /tls\.ca: .*ca\.crt is damaged: certificate 2 of 2 cannot be read/ });
  await writeFile(bench.file('ca.crt'), authority.cert);
  const gone = once(idle, 'data');
  const more = 'log: { level: warn }\nlimits: { headers: 99 }';
  const good = await bench.reload(configuration({ ann: changed }, '[]', more));
  t.match(
    good,
    { level: 'warn', msg: 'some changed keys take effect only after a restart', keys: 'limits' },
    'the new log level hides lines of lower levels',
  );
  t.match(String((await gone)[0]), /^ERROR\nmessage:The passcode of ann has changed\\c log in again/);
  t.match(await sending('secret'), /no user ann with this passcode/);
  t.match(await sending('changed'), /user ann has no write permission/, 'the new permissions apply');
  const [port, ca] = [bench.port('stomps'), other.cert];
  t.match(
    await answer(connectTls({ host: 'localhost', port, ca }), 'secret'),
    /ERROR/,
    'the listener uses the new certificate',
  );
  t.match(await health(bench, ca), /well/, 'the admin port uses the new certificate');
});
