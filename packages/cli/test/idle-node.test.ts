import { cpSync, rmSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import t from 'tap';

import { Program } from './program.ts';

const root = fileURLToPath(new URL('../../../../', import.meta.url));

interface Answer {
  readonly status: number | undefined;
  readonly headers: object;
  readonly body: string;
}

function ask(address: string, path: string, host: string = address): Promise<Answer> {
  return new Promise((resolve, reject) => {
    get(`http://${address}${path}`, { headers: { host } }, (response) => {
      const { statusCode: status, headers } = response;
      text(response).then((body) => resolve({ status, headers: { ...headers, date: '' }, body }), reject);
    }).on('error', reject);
  });
}

t.test(
  'health checks do not load the admin server, which needs no file of the program when it is loaded',
  async (t) => {
    const folder = t.testdir({ installed: { build: { console: {} } } });
    const installed = join(folder, 'installed');
    for (const path of ['package.json', 'packages/broker/bin', 'build/program'])
      cpSync(join(root, path), join(installed, path), { recursive: true, filter: (file) => !file.endsWith('.map') });
    const args = ['start', '--data', join(folder, 'data'), '--stomp', '0', '--admin', '127.0.0.1:0'];
    const program = new Program(args, {}, join(installed, 'packages/broker/bin/lockstep.js'));
    t.teardown(async () => {
      program.child.kill('SIGKILL');
      await program.ended;
    });
    const address = String((await program.serving())['admin']);
    while ((await ask(address, '/readyz')).status !== 200);
    const probe = (): Promise<Answer[]> => Promise.all([ask(address, '/healthz'), ask(address, '/readyz')]);
    const alone = await probe();

    // The server lists the console's files when it is loaded.
    cpSync(join(root, 'LICENSE'), join(installed, 'build/console/late.md'));
    rmSync(join(installed, 'build/program'), { recursive: true });
    t.equal((await ask(address, '/healthz', 'foreign.example')).status, 403, 'the server decides about foreign names');
    t.equal((await ask(address, '/late.md')).status, 200, 'it was not loaded before');
    t.equal((await ask(address, '/api/v1/status')).status, 200);
    t.same(await probe(), alone, 'it gives the same answers');
  },
);
