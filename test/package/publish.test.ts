/** Runs the steps of a release for npm against an imitation of the registry and of GitHub's identity, on loopback. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

import t from 'tap';
import { parse } from 'yaml';

import { findNpm, root, runCommand } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const { name, version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as Record<string, string>;
// For a private repository, npm asks no further service for a provenance.
const identity = `e30.${btoa('{"repository_visibility":"private"}')}.signature`;
const registry = { isTrusting: false, isPublished: false, versions: ['0.0.1'] };

function answer({ method, url, headers: { authorization } }: IncomingMessage): readonly [number, object] {
  const request = `${method} ${decodeURIComponent(url!)} ${authorization}`;
  if (request === 'GET /identity?job=1&audience=npm:127.0.0.1 Bearer of-the-job') return [200, { value: identity }];
  if (request === `POST /-/npm/v1/oidc/token/exchange/package/${name} Bearer ${identity}` && registry.isTrusting)
    return [201, { token: 'short-lived' }];
  if (request === `PUT /${name} Bearer short-lived`) return [200, { ok: (registry.isPublished = true) }];
  if (request.startsWith(`GET /${name} `)) {
    const all = registry.isPublished ? [...registry.versions, version!] : registry.versions;
    const versions = Object.fromEntries(all.map((one) => [one, { name, version: one }]));
    return [200, { name, versions, 'dist-tags': { latest: all.at(-1) } }];
  }
  return [404, { message: 'not found' }];
}

t.test('a release checks that npm trusts it, and publishes without a stored token', async (t) => {
  const server = createServer((request, response) => {
    const [status, body] = answer(request);
    request.resume().on('end', () => response.writeHead(status).end(JSON.stringify(body)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const cwd = t.testdir({ package: { 'package.json': JSON.stringify({ name, version }) } });
  await runCommand(['tar', 'czf', 'package.tgz', 'package'], { cwd });
  const npm = await findNpm(cwd);
  const env = {
    PATH: `${dirname(npm)}:${process.env['PATH']}`,
    HOME: cwd,
    npm_config_registry: url,
    npm_config_update_notifier: 'false',
    RELEASE_DIRECTORY: cwd,
    REGISTRY: '127.0.0.1',
    GITHUB_ACTIONS: 'true',
    GITHUB_REF_NAME: `v${version}`,
    GITHUB_REPOSITORY: 'owner/name',
    GITHUB_SERVER_URL: url,
    ACTIONS_ID_TOKEN_REQUEST_URL: `${url}/identity?job=1`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: 'of-the-job',
  };
  const run = (step: string, more = {}): Promise<unknown> =>
    promisify(execFile)('env', ['-u', 'NODE_OPTIONS', 'bash', '.ci/release', step], {
      cwd: root,
      env: { ...env, ...more },
    });

  await t.rejects(run('check-npm', { ACTIONS_ID_TOKEN_REQUEST_URL: '' }), { message: /id-token: write/ });
  await t.rejects(run('check-npm'), { message: /npm does not trust this workflow with \S+ \(404 .* 48 hours/ });
  registry.isTrusting = true;
  t.notMatch(JSON.stringify(await run('check-npm')), 'short-lived');
  t.notOk(registry.isPublished);
  await run('package');
  t.ok(registry.isPublished);
  await t.rejects(run('check-npm'), { message: /previously published/ });

  Object.assign(registry, { isTrusting: false, isPublished: false, versions: [version] });
  await t.resolves(
    run('check-npm'),
    'the version that was published by hand gets its image and its chart without trust',
  );
  await run('package');
  t.notOk(registry.isPublished);
});

t.test('the workflow has no secret, and publishes nothing before that check', async (t) => {
  const text = readFileSync(join(root, '.github/workflows/release.yml'), 'utf8');
  t.notMatch(text, 'secrets.');
  const permissions = { 'id-token': 'write' };
  t.match(parse(text), {
    jobs: {
      'check-npm': { permissions },
      image: { needs: ['gate', 'check-npm'] },
      chart: { needs: 'image' },
      package: { needs: 'chart', permissions },
    },
  });
});
