import { once } from 'node:events';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from './lockstep.ts';
import { directoryForNodes, started } from './program.ts';

const directory = directoryForNodes(t);

async function startNode(name: string): Promise<{ uri: string; admin: string }> {
  const node = started(['start', '--data', join(directory, name), '--stomp', '127.0.0.1:0', '--admin', '127.0.0.1:0']);
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.ended;
  });
  const ready = await node.serving();
  return { uri: `tcp://${String(ready['stomp'])}`, admin: String(ready['admin']) };
}

const [old, fresh] = await Promise.all([startNode('old'), startNode('new')]);

t.test('receive --offsets prints the offsets at which a reader can resume', async (t) => {
  await lockstep(['send', old.uri, '/queue/log', 'one', 'two', '--header', 'x-queue-type:stream']);
  const read = (...flags: string[]) => lockstep(['receive', old.uri, '/queue/log', '--offsets', ...flags]);
  const { stdout } = await read('--from', 'first');
  t.match(stdout, /^\d+\tone\n$/);
  t.match(await read('--from', String(Number.parseInt(stdout) + 1)), { stdout: /^\d+\ttwo\n$/, stderr: /^$/ });
  t.match(await read('--from', '999999'), { stdout, stderr: /^gap: messages may be missing before offset \d+\n$/ });
  t.match(await read(), { code: 2, stderr: '--offsets needs --from' });
});

t.test('a restored stream survives a SEND that follows the import at once', async (t) => {
  const run = (node: typeof old, ...args: string[]) => lockstep([...args, '--admin', node.admin]);
  await run(old, 'policies', 'set', '/topic/room.>', 'retainFor=1h');
  await run(old, 'hosts', 'add', 'shop', 'groups=shop');
  await run(old, 'policies', 'set', '/queue/orders', 'maxDeliveries=3', '--host', 'shop');
  await lockstep(['send', old.uri, '/topic/room.a', 'one', 'two', '--host', '/']);
  await lockstep(['send', old.uri, '/queue/full', 'one', 'two', '--host', '/']);
  await run(old, 'policies', 'set', '/queue/full', 'maxMessages=1');
  const file = join(directory, 'backup.jsonl');
  t.match(await run(old, 'backup', file), { code: 0 });
  t.match(await lockstep(['import', join(directory, 'plain'), file]), { stderr: 'has streams that need a policy' });

  // Sends to the topic before each request of the command.
  const proxy = createServer((request, response) => {
    const { method, headers, url } = request;
    void lockstep(['send', fresh.uri, '/topic/room.a', 'new', '--host', '/']).then(() =>
      request.pipe(
        httpRequest(`http://${fresh.admin}${url}`, { method, headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
        ),
      ),
    );
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => proxy.close());
  const admin = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  t.match(await lockstep(['import', file, '--settings', '--admin', admin]), { code: 0 });
  const page = await fetch(`http://${fresh.admin}/api/v1/queues/${encodeURIComponent('/retained/room.a')}/messages`);
  t.match(await page.text(), /"one".*"two"/s);
  t.match(await lockstep(['browse', fresh.uri, '/queue/full', '--host', '/']), { stdout: 'one\ntwo\n' });
  const document = async (node: typeof old): Promise<unknown> =>
    (JSON.parse((await run(node, 'settings', 'show', '--json')).stdout) as { document: unknown }).document;
  t.same(await document(fresh), await document(old));
});

t.test('import --settings restores messages under their own policies, and refuses before it imports', async (t) => {
  const run = (...args: string[]) => lockstep([...args, '--admin', old.admin]);
  const browse = async (): Promise<string> => (await lockstep(['browse', old.uri, '/queue/r', '--host', '/'])).stdout;
  await lockstep(['send', old.uri, '/queue/r', 'one', 'two', '--host', '/']);
  const file = join(directory, 'before.jsonl');
  await run('backup', file);
  await run('policies', 'set', '/queue/r', 'maxMessages=1', 'whenFull=drop-oldest');
  await run('purge', 'r');
  await run('hosts', 'add', 'later', 'groups=*');
  await lockstep(['send', old.uri, '/queue/z', 'kept', '--host', 'later']);
  const restore = () => run('import', file, '--settings', '--only', 'r');
  t.match(await restore(), { code: 1, stderr: 'remove virtual host later, which has 1 message: nothing was imported' });
  t.equal(await browse(), '');
  await run('hosts', 'remove', 'later', '--force');
  t.match(await restore(), { code: 0 });
  t.equal(await browse(), 'one\ntwo\n');
});
