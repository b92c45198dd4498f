/** The commands `clocks`, `jobs`, `collect`, `completion` and `bench`. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import t from 'tap';

import { adminServer } from '@lockstep/admin/server';
import { FakeNode, listenAdmin } from '@lockstep/admin/testing';

import { closedPort } from './closed-port.ts';
import { lockstep } from './lockstep.ts';
import { directoryForNodes, started } from './program.ts';

t.test('clocks shows the time of all nodes and sets that of the broker, if necessary with --force', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  const { port } = await listenAdmin(server);
  t.teardown(() => server.close());
  const admin = ['--admin', `127.0.0.1:${port}`];
  const shown = await lockstep(['clocks', ...admin]);
  t.match(shown.stdout, /^a +master +2026-09-21 14:13:20 UTC +2026-09-21 16:13:20 UTC +2 h ahead$/m);
  const refused = await lockstep(['clocks', 'set', ...admin]);
  t.match([refused.code, refused.stderr], [1, /messages would expire/]);
  const set = await lockstep(['clocks', 'set', '--force', ...admin]);
  t.match([set.code, set.stdout], [0, /it moved back by 2 h$/m]);
  t.same(node.asked, ['{"force":false}', '{"force":true}']);
});

t.test('jobs are listed, and removed by their ids', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  const { port } = await listenAdmin(server);
  t.teardown(() => server.close());
  const admin = ['--admin', `127.0.0.1:${port}`];
  t.match(
    (await lockstep(['jobs', ...admin])).stdout,
    /^17 +\/topic\/tick +2026-09-21 14:13:20 UTC +every 5.0 s +tick$/m,
  );
  t.match(await lockstep(['jobs', 'remove', '17', ...admin]), { code: 0, stdout: /schedule 17 is removed/ });
  t.match(await lockstep(['jobs', 'remove', '18', ...admin]), { code: 1, stderr: /there is no schedule 18/ });
  t.same(node.asked, ['remove job 17', 'remove job 18']);
});

t.test('collect writes status, configuration, log and a profile without secrets', async (t) => {
  const hash = 'scrypt$ln=14,r=8,p=1$+q7CHF3O1aXOB0BvibS0pw$0lrEurnHA2TCY7AvU+FLK0S36uJKIHWWFR29/kZE034';
  const secrets = ['of-the-link', 'in-the-uri', 'of-the-cluster-0123', '0lrEurnHA2TCY7AvU'];
  const far = `127.0.0.1:${await closedPort()}`;
  const config = `
admin: 127.0.0.1:0
listeners: [{ stomp: 127.0.0.1:0 }]
cluster: { secretFile: cluster.secret }
users: [{ name: ann, password: '${hash}', groups: [ops] }]
permissions: [{ match: '>', admin: [ops], read: [ops], write: [ops] }]
links:
  - { name: lyon, uri: 'tcp://${far}', login: bridge, passcode: of-the-link }
  - { name: nice, uri: 'tcp://bridge:in-the-uri@${far}' }
`;
  const directory = directoryForNodes(t, {
    'lockstep.yaml': config,
    'cluster.secret': 'of-the-cluster-0123',
    passcode: 'test',
  });
  const node = started(['start', '--config', join(directory, 'lockstep.yaml'), '--data', join(directory, 'data')]);
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.ended;
  });
  const { admin } = await node.serving();
  const file = join(directory, 'night.tar.gz');
  const login = ['--login', 'ann', '--passcode-file', join(directory, 'passcode')];
  const { code, stderr } = await lockstep(['collect', file, '--seconds', '1', '--admin', String(admin), ...login]);
  t.equal(code, 0, stderr);
  const archive = gunzipSync(readFileSync(file)).toString();
  for (const name of ['status.json', 'configuration.json', 'replicatedLog.json', 'log.jsonl', 'node.cpuprofile']) {
    t.ok(archive.includes(`night/${name}`), name);
  }
  t.match(archive, '"login": "bridge"', 'the archive has the configuration');
  t.match(archive, '"msg":"ready"', 'the archive has the log');
  t.match(archive, '"nodes":[{"id":1,"callFrame"', 'the archive has the profile');
  for (const secret of secrets) t.notOk(archive.includes(secret), secret);
  t.match(execFileSync('tar', ['tzf', file], { encoding: 'utf8' }), 'night/status.json\n', 'tar can read it');
});

t.test('bash completes commands, subcommands and options', async (t) => {
  const { stdout } = await lockstep(['completion', 'bash']);
  const complete = (...words: readonly string[]): string[] => {
    const line = words.map((word) => `'${word}'`).join(' ');
    const script = `${stdout}\nCOMP_WORDS=(${line}); COMP_CWORD=${words.length - 1}; _lockstep; echo "\${COMPREPLY[*]}"`;
    return execFileSync('bash', ['-c', script], { encoding: 'utf8' }).trim().split(' ');
  };
  t.same(complete('lockstep', 'ver'), ['verify']);
  t.same(complete('lockstep', 'members', ''), ['add', 'remove', 'promote', 'rejoin']);
  t.same(complete('lockstep', 'send', 'tcp://h', 'queues', '--co'), ['--count']);
  t.same(complete('lockstep', 'start', '--config', 'ver'), [''], 'file names are left to bash');
  t.match(await lockstep(['completion', 'fish']), { code: 2, stderr: "lockstep: 'fish': must be bash\n" });
});

t.test('bench reports the number of messages and their latencies', async (t) => {
  const node = started(['start', '--data', join(directoryForNodes(t), 'data'), '--stomp', '127.0.0.1:0']);
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.ended;
  });
  const { stomp } = await node.serving();
  const measure = async (...pace: readonly string[]): Promise<object> => {
    const load = ['--warm-up', '0', '--producers', '2', '--consumers', '2', '--destinations', '3', ...pace];
    const { code, stdout, stderr } = await lockstep(['bench', `tcp://${String(stomp)}`, '--json', ...load]);
    t.equal(code, 0, stderr);
    const result = JSON.parse(stdout) as Readonly<Record<string, number>>;
    t.ok(result['sent']! > 0);
    t.equal(result['received'], result['sent'], 'all messages have arrived');
    return result;
  };
  await measure('--duration', '1', '--window', '2');
  // Only what arrives in this time has a latency, so it must outlast a stall of a busy machine.
  const paced = await measure('--duration', '5', '--rate', '10');
  t.match(paced, { producers: 2, receiptMs: { p50: Number, p100: Number }, endToEndMs: { 'p99.9': Number } });
  const readable = await lockstep([
    'bench',
    `tcp://${String(stomp)}`,
    '--duration',
    '1',
    '--no-receipts',
    '--rate',
    '50',
  ]);
  t.match(readable.stdout, /^sent \d+ messages\/s .*\n\nof them within .*\n50 % /s);
  t.match(await lockstep(['bench', 'tcp://127.0.0.1:1', '--rate', 'x']), { code: 2, stderr: /--rate: 'x': must be a/ });
});
