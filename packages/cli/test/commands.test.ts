import { join } from 'node:path';

import t from 'tap';

import { NodeNetwork } from '@lockstep/platform';
import { makeAuthority, makeCertificate } from '@lockstep/platform/testing';

import { closedPort } from './closed-port.ts';
import { lockstep } from './lockstep.ts';
import { lockstepProgram } from './program.ts';

/** Returns a port without a listener: one that was free a moment ago. */
async function deadPort(): Promise<number> {
  const listener = await new NodeNetwork().listen({ host: '127.0.0.1', port: 0 }, (connection) => connection.destroy());
  await listener.close();
  return listener.address.port;
}

t.test('the program has the exit code and the output of its command', async (t) => {
  const cases: readonly (readonly [readonly string[], number])[] = [
    [['--version'], 0],
    [['sned'], 2],
    [['send', `tcp://127.0.0.1:${await deadPort()}`, '/queue/a', 'x'], 3],
  ];
  for (const [args, code] of cases) {
    const ended = await lockstepProgram(args);
    t.equal(ended.code, code, args.join(' '));
    t.same(ended, await lockstep(args));
  }
});

t.test('--help and --version exit with code 0', async (t) => {
  const help = await lockstep(['--help']);
  t.equal(help.code, 0);
  for (const command of [
    'start',
    'cluster',
    'status',
    'explain',
    'send',
    'receive',
    'verify',
    'export',
    'import',
    'repair',
    'check-config',
    'passwd',
    'schema',
  ]) {
    t.match(help.stdout, new RegExp(`^  ${command} `, 'm'));
  }
  const version = await lockstep(['--version']);
  t.equal(version.code, 0);
  t.match(version.stdout, /^\d+\.\d+\.\d+\n$/);
});

t.test('wrong usage causes exit code 2 and an explanation', async (t) => {
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [['sned'], /unknown command 'sned'\n.*Did you mean send/s],
    [['start', '--bogus'], /unknown option '--bogus'/],
    [['start', 'x'], /too many arguments/],
    [['users', 'add', 'alice', 'her-password'], /^error: too many arguments .* but got 2\.\n\(`lockstep --help`/],
    [['start', '--ws', '70000'], /^--ws: listeners\.0\.ws: '70000': must be \[HOST:\]PORT/m],
    [
      ['start', '--config', '/nowhere.yaml'],
      /^lockstep: --config: cannot read \/nowhere\.yaml: the file does not exist$/m,
    ],
    [['send', 'tcp:/x', '/queue/a'], /bad broker URI/],
    [
      ['send', 'tcp://127.0.0.1:1', '/queue/a', '--count', 'many'],
      /^lockstep: --count: 'many': must be a whole number/m,
    ],
    [['send', 'tcp://127.0.0.1:1', '/queue/a', '--header', 'x'], /^lockstep: --header: 'x': must be NAME:VALUE$/m],
    [['receive', 'tcp://127.0.0.1:1', '/queue/a', '--ack', 'never'], /--ack: 'never': must be one of auto, client, /],
    [['explain'], /missing required argument/],
    [['explain', '/nothing'], /^lockstep: '\/nothing': must be \/queue\/NAME, \/topic\/NAME, NAME .*message-id/m],
    [['explain', 'x', '--admin', 'ftp://x'], /--admin: 'ftp:\/\/x': must be a URL/],
    [['status', '--admin', 'ftp://x'], /--admin: 'ftp:\/\/x': must be a URL/],
    [['cluster', '--nodes', 'three'], /--nodes: 'NaN': must be a whole number from 1 to 9/],
  ];
  for (const [args, expected] of cases) {
    const { code, stderr } = await lockstep(args);
    t.equal(code, 2, args.join(' '));
    t.match(stderr, expected);
  }
});

t.test('an address without a listener causes exit code 3 and advice', async (t) => {
  const port = await deadPort();
  const send = await lockstep(['send', `tcp://ann:secret@127.0.0.1:${port}`, '/queue/a', 'x']);
  t.equal(send.code, 3);
  t.equal(
    send.stderr,
    `lockstep: cannot connect to 127.0.0.1:${port}: is the broker running? \`lockstep start\` starts a node, \`lockstep cluster\` starts three\n`,
  );
  const uri = `failover:(tcp://127.0.0.1:${port})?startupMaxReconnectAttempts=1`;
  const receive = await lockstep(['receive', uri, '/queue/a']);
  t.equal(receive.code, 3);
  const explain = await lockstep(['explain', '/queue/a', '--admin', `127.0.0.1:${port}`]);
  t.equal(explain.code, 3);
  const status = await lockstep(['status', '--admin', `127.0.0.1:${port}`]);
  t.equal(status.code, 3);
  t.equal(
    status.stderr,
    `lockstep: cannot connect to 127.0.0.1:${port}: check that the node runs and that this is its admin port; \`--admin URL\` selects another\n`,
  );
});

t.test('a connection that is closed before the login causes exit code 3 and advice', async (t) => {
  const listener = await new NodeNetwork().listen({ host: '127.0.0.1', port: 0 }, (connection) => {
    connection.start({ data: () => connection.destroy(), drain() {}, end() {}, close() {} });
  });
  t.teardown(() => listener.close());
  const { port } = listener.address;
  const { code, stderr } = await lockstep(['send', `tcp://127.0.0.1:${port}`, '/queue/a', 'x']);
  t.equal(code, 3);
  t.match(
    stderr,
    `lockstep: 127.0.0.1:${port} closed the connection before the login was complete. Match the scheme to the port: `,
  );
});

t.test('a host name that cannot be resolved causes exit code 3', async (t) => {
  // The empty label makes the name fail on this machine: no name server is asked.
  const { code, stderr } = await lockstep(['send', 'tcp://broker..invalid:61613', '/queue/a', 'x']);
  t.equal(code, 3);
  t.equal(stderr, 'lockstep: cannot connect to broker..invalid:61613: the host name cannot be resolved\n');
});

t.test('check-config accepts valid files and reports the errors of invalid ones', async (t) => {
  const directory = t.testdir({
    'good.yaml': 'node: b\ncluster: { members: { a: "127.0.0.1:1", b: "127.0.0.1:2" }, secretFile: secret }\n',
    secret: 'sixteen bytes and some more\n',
    'bad.yaml': 'nod: b\n',
    'short.yaml': 'cluster: { secretFile: short }\n',
    short: 'short\n',
  });
  const good = await lockstep(['check-config', join(directory, 'good.yaml')]);
  t.equal(good.code, 0);
  t.equal(good.stdout, `${join(directory, 'good.yaml')} is valid: node 'b' of broker 'lockstep', one of 2 nodes\n`);
  const shared = await lockstep(['check-config', join(directory, 'good.yaml'), '--node', 'a']);
  t.match(shared.stdout, /is valid: node 'a' of broker/, 'several nodes can share one file');
  const bad = await lockstep(['check-config', join(directory, 'bad.yaml')]);
  t.equal(bad.code, 2);
  t.equal(bad.stderr, `${join(directory, 'bad.yaml')}:1:1: nod: there is no such key; did you mean 'node'?\n`);
  const short = await lockstep(['check-config', join(directory, 'short.yaml')]);
  t.equal(short.code, 2);
  t.match(short.stderr, /cluster\.secretFile: .*short holds 5 bytes: must hold at least 16 /);
});

t.test('check-config reports missing and unsuitable files of cluster.tls', async (t) => {
  const ours = await makeAuthority('ours');
  const a = await makeCertificate(ours, { name: 'a' });
  const b = await makeCertificate(ours, { name: 'b', uris: ['lockstep://paris/b'] });
  const text = (pem: Uint8Array): string => Buffer.from(pem).toString();
  const config = (cert: string, key: string, ca: string): string =>
    `node: a\nbroker: lyon\ncluster: { members: { a: "10.0.0.1:1", b: "10.0.0.2:1" }, tls: { cert: ${cert}, key: ${key}, ca: ${ca} } }\n`;
  const files = {
    'a.crt': text(a.cert),
    'a.key': text(a.key),
    ca: text(a.ca),
    'b.crt': text(b.cert),
    'b.key': text(b.key),
  };
  const cases: [string, string, RegExp | null][] = [
    ['right', config('a.crt', 'a.key', 'ca'), null],
    [
      'missing',
      config('a.crt', 'c.key', 'ca'),
      /^lockstep: cluster\.tls\.key: cannot read .*c\.key: the file does not exist/,
    ],
    [
      'swapped',
      config('a.key', 'a.crt', 'ca'),
      /^lockstep: cluster\.tls\.cert: .*a\.key contains no certificate: must be PEM/,
    ],
    ['no-ca', config('a.crt', 'a.key', 'a.key'), /^lockstep: cluster\.tls\.ca: .*a\.key contains no certificate/],
    [
      'other-key',
      config('a.crt', 'b.key', 'ca'),
      /^lockstep: cluster\.tls\.key: .*b\.key is not the private key of .*a\.crt/,
    ],
    [
      'other-node',
      config('b.crt', 'b.key', 'ca'),
      /is for CN:b, URI:lockstep:\/\/paris\/b: must be for node a, by common name or DNS name a, or by the URI lockstep:\/\/lyon\/a\n$/,
    ],
    ['half', 'cluster: { tls: { cert: a.crt, key: a.key } }\n', /cluster\.tls\.ca: is missing; it must be a path/],
  ];
  const directory = t.testdir({ ...files, ...Object.fromEntries(cases.map(([name, yaml]) => [`${name}.yaml`, yaml])) });
  for (const [name, , expected] of cases) {
    const { code, stderr } = await lockstep(['check-config', join(directory, `${name}.yaml`)]);
    t.equal(code, expected === null ? 0 : 2, name);
    t.match(stderr, expected ?? /^$/, name);
  }
});

t.test('schema prints the JSON schema of the configuration', async (t) => {
  const { code, stdout } = await lockstep(['schema']);
  t.equal(code, 0);
  t.match(JSON.parse(stdout), { type: 'object', properties: { broker: { type: ['string', 'number'] } } });
});

t.test('members, transfer and recover report invalid arguments and unreachable nodes', async (t) => {
  const address = `127.0.0.1:${await closedPort()}`;
  const nowhere = ['--admin', address];
  const cases: [readonly string[], number, RegExp][] = [
    [['members', ...nowhere], 3, new RegExp(`cannot connect to ${address}`)],
    [['members', 'add', 'd', ...nowhere], 2, /'d': must be ID=HOST:PORT/],
    [['members', 'add', 'd=61619', ...nowhere], 2, /must be ID=HOST:PORT/],
    [['members', 'add', 'd e=h:1', ...nowhere], 2, /a member's id must be 1 to 64 of the characters/],
    [['members', 'add', 'd=h:1', ...nowhere], 3, /cannot connect/],
    [['members', 'remove', 'a/b', ...nowhere], 2, /a member's id must be/],
    [['members', 'demote', 'a'], 2, /too many arguments|unknown command/],
    [['transfer', 'b', ...nowhere], 3, /cannot connect/],
    [['recover', '/nowhere', '--yes'], 2, /add `--sole-member`/],
    [['recover', '/nowhere', '--sole-member', '--yes'], 2, /the directory does not exist/],
  ];
  for (const [args, code, pattern] of cases) {
    const ended = await lockstep(args);
    t.equal(ended.code, code, `${args.join(' ')}: ${ended.stderr}`);
    t.match(ended.stderr, pattern);
  }
});

t.test('the value of an option is never taken for an option of the program', async (t) => {
  for (const password of ['-Very-secret', '--version', '-h', '--help']) {
    t.match(await lockstep(['passwd', 'ann', '--password', password]), { code: 0, stdout: /^scrypt\$/ }, password);
  }
  t.match(await lockstep(['send', 'tcp://127.0.0.1:1', '/queue/a', '-Very']), { code: 2, stderr: /unknown option/ });
  t.match(await lockstep(['--version']), { code: 0, stdout: /^\d+\.\d+\.\d+/ });
});
