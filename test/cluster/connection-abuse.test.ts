/** Misuse of connections below STOMP and at the login, while well-behaved clients must not be disturbed. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { generate } from 'selfsigned';
import t from 'tap';
import { WebSocket } from 'ws';

import { ControlClients } from '../harness/control-clients.ts';
import { ProgramRun } from '../harness/program-runs.ts';

interface Ports {
  /** Accepts clients without a login. */
  readonly free: number;
  readonly stomp: number;
  readonly stomps: number;
  readonly ws: number;
}

const directory = await mkdtemp(join(tmpdir(), 'lockstep-connections-'));

async function startNode(): Promise<{ readonly node: ProgramRun; readonly ports: Ports }> {
  const password = (await new ProgramRun(['passwd', 'ann', '--password', 'secret']).ended).stdout.trim();
  const { cert, private: key } = await generate([{ name: 'commonName', value: 'localhost' }], { keyType: 'ec' });
  await writeFile(join(directory, 'host.crt'), cert);
  await writeFile(join(directory, 'host.key'), key);
  const config = join(directory, 'lockstep.yaml');
  await writeFile(
    config,
    `
data: data
tls: { cert: host.crt, key: host.key }
listeners:
  - { stomp: 127.0.0.1:0, anonymous: true }
  - stomp: 127.0.0.1:0
  - stomps: 127.0.0.1:0
  - ws: 127.0.0.1:0
users: [{ name: ann, password: "${password}" }]
limits: { connectMs: 5s, bodyBytes: 1MiB, halfSentBytes: 8MiB }
`,
  );
  const node = new ProgramRun(['start', '--config', config]);
  const ready = JSON.parse(await node.line(/"msg":"ready"/)) as Readonly<Record<string, string>>;
  // Before its election, the node lets a CONNECT wait only briefly.
  await node.line(/"role":"master"/);
  const portsOf = (kind: string): number[] => ready[kind]!.split(',').map((address) => Number(address.split(':')[1]));
  const [free = 0, stomp = 0] = portsOf('stomp');
  return { node, ports: { free, stomp, stomps: portsOf('stomps')[0]!, ws: portsOf('ws')[0]! } };
}

const { node, ports } = await startNode();
t.teardown(async () => {
  node.child.kill('SIGKILL');
  await node.ended;
  await rm(directory, { recursive: true, force: true });
});
const controlClients = await ControlClients.start(ports.free, ports.free, '/queue/beside');
t.teardown(() => controlClients.drop());

async function dial(port: number, localAddress = '127.0.0.1'): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, localAddress });
  socket.on('error', () => {});
  await new Promise((resolve) => socket.once('connect', resolve).once('close', resolve));
  return socket;
}

/** Resolves with everything that was received when the connection has closed. */
function readToEnd(socket: Socket): Promise<string> {
  let text = '';
  socket.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')));
  return new Promise((resolve) => socket.once('close', () => resolve(text)));
}

function login(passcode: string): string {
  return `CONNECT\naccept-version:1.2\nhost:h\nlogin:ann\npasscode:${passcode}\n\n\0`;
}

function repeat<T>(count: number, make: (i: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, i) => make(i)));
}

t.test('a flood of wrong logins does not delay logins from other addresses', async (t) => {
  const flood = await repeat(300, () => dial(ports.stomp));
  const answers = flood.map(async (socket, i) => {
    socket.write(login(`guess ${i}`));
    return readToEnd(socket);
  });
  const ann = await dial(ports.stomp, '127.0.0.2');
  ann.write(login('secret'));
  const [connected] = (await once(ann, 'data')) as [Buffer];
  t.match(connected.toString(), /^CONNECTED\n/);
  ann.destroy();
  await controlClients.progress(50);
  const told = await Promise.all(answers);
  const refused = told.filter((text) => text.startsWith('ERROR\nmessage:CONNECT: no user ann with this passcode\n'));
  t.ok(refused.length > 0);
  t.equal(told.filter((text) => text === '').length, 300 - refused.length, 'the others are closed without an ERROR');
});

t.test('incomplete TLS and HTTP handshakes are cut off', async (t) => {
  const starts = ['', '\x16\x03\x01\x02\x00\x01', 'GET / HTTP/1.1\r\nHost: x\r\nX-Y: '];
  const half = await repeat(600, async (i) => dial(i % 2 === 0 ? ports.stomps : ports.ws));
  const ends = half.map(async (socket, i) => {
    const start = starts[i % starts.length]!;
    if (start !== '') socket.write(Buffer.from(start, 'latin1'));
    return new Promise((resolve) => socket.resume().once('close', resolve));
  });
  await controlClients.progress(50);
  const client = new WebSocket(`ws://127.0.0.1:${ports.ws}/`);
  await once(client, 'open');
  client.terminate();
  await Promise.all(ends);
  t.equal(half.length, 600, 'all incomplete handshakes are cut off');
});

t.test('connections with unfinished messages are closed when they exceed the memory for all of them', async (t) => {
  const closed: Promise<number>[] = [];
  const greedy = await repeat(20, async () => {
    const client = new WebSocket(`ws://127.0.0.1:${ports.ws}/`);
    client.on('error', () => {});
    closed.push(new Promise((resolve) => client.on('close', resolve)));
    await once(client, 'open');
    return client;
  });
  const sent = greedy.map(
    (client) => new Promise((resolve) => client.send(Buffer.alloc(1_000_000), { fin: false }, resolve)),
  );
  await Promise.all(sent);
  await Promise.all([controlClients.progress(50), Promise.race(closed)]);
  for (const client of greedy) client.terminate();
  const codes = await Promise.all(closed);
  t.ok(codes.includes(1013), 'the node closes connections with the code for an overload');
});

t.test('random bytes on any listener disturb no other client', async (t) => {
  const upgrade =
    'GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n';
  const targets: readonly (readonly [number, string])[] = [
    [ports.stomp, ''],
    [ports.stomps, ''],
    [ports.ws, ''],
    [ports.ws, upgrade],
  ];
  const rounds = await repeat(80, async (i) => {
    const [port, before] = targets[i % targets.length]!;
    const socket = await dial(port);
    socket.write(before);
    socket.write(randomBytes(2000));
    socket.end();
    return readToEnd(socket);
  });
  t.equal(rounds.length, 80);
  await controlClients.progress(50);
});

t.test('the previous tests have not disturbed well-behaved clients', async (t) => {
  await controlClients.stop();
  t.same(controlClients.problems, []);
  const ann = await dial(ports.stomp);
  ann.write(login('secret'));
  const [connected] = (await once(ann, 'data')) as [Buffer];
  t.match(connected.toString(), /^CONNECTED\n/);
  ann.destroy();
  t.equal(node.child.exitCode, null);
});
