import { isAscii } from 'node:buffer';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import t from 'tap';

import { closedPort } from './closed-port.ts';
import { directoryForNodes, Program } from './program.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

// Loading blocks a node, and an upgrade may have replaced its files.
t.test('a node that is ready loads no further code', async (t) => {
  const folder = directoryForNodes(t, { installed: { build: { console: {} } }, 'node.yaml': 'node: a' });
  const [installed, config] = [join(folder, 'installed'), join(folder, 'node.yaml')];
  for (const path of ['package.json', 'packages/broker/bin', 'build/program'])
    cpSync(join(root, path), join(installed, path), { recursive: true, filter: (file) => !file.endsWith('.map') });
  const args = ['start', '--config', config, '--data', join(folder, 'data'), '--stomp', '0', '--admin', '127.0.0.1:0'];
  const program = new Program(args, {}, join(installed, 'packages/broker/bin/lockstep.js'));
  t.teardown(async () => {
    program.child.kill('SIGKILL');
    await program.ended;
  });
  const { admin, stomp } = (await program.serving()) as { admin: string; stomp: string };
  const statusOf = async (path: string): Promise<number> => (await fetch(`http://${admin}${path}`)).status;

  rmSync(join(installed, 'build/program'), { recursive: true });
  // The admin server lists the console's files when it is loaded.
  cpSync(join(root, 'LICENSE'), join(installed, 'build/console/late.md'));
  t.equal(await statusOf('/late.md'), 404, 'the admin server was loaded before its first request');
  t.same([await statusOf('/metrics'), await statusOf('/api/v1/status')], [200, 200]);

  const down = `127.0.0.1:${await closedPort()}`;
  const logins = {
    ldap: { servers: [`ldaps://${down}`], userBase: 'dc=example' },
    oidc: { issuer: `https://${down}`, audience: 'lockstep' },
  };
  writeFileSync(config, JSON.stringify({ node: 'a', ...logins }));
  t.equal((await fetch(`http://${admin}/api/v1/reload`, { method: 'POST' })).status, 200);
  const token = `${Buffer.from('{"alg":"RS256"}').toString('base64url')}.e30.c2ln`;
  const logIn = (passcode: string): Promise<string> => {
    const socket = connect(Number(stomp.split(':')[1]), '127.0.0.1');
    socket.write(`CONNECT\naccept-version:1.2\nlogin:ann\npasscode:${passcode}\n\n\0`);
    return text(socket);
  };
  t.match(await logIn('secret'), /directory/);
  t.match(await logIn(token), /issuer/);
});

t.test('the program is ASCII, so that its text takes one byte of the heap for each character', async (t) => {
  const folder = join(root, 'build/program');
  const files = readdirSync(folder).filter((name) => name.endsWith('.js'));
  t.ok(files.includes('main.js'));
  t.same(
    files.filter((name) => !isAscii(readFileSync(join(folder, name)))),
    [],
  );
});
