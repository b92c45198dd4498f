import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

t.test('a node that joins without users gives no access to protected queues', async (t) => {
  const { stdout } = await lockstep('passwd', 'ann', '--password', 'secret');
  const config = `users: [{ name: ann, password: ${JSON.stringify(stdout.trim())} }]\n`;
  const cluster = await ProcessCluster.start({ config, login: 'ann:secret' });
  t.teardown(async () => cluster.stop(!t.passing()));
  const [a] = cluster.nodes;
  t.equal((await lockstep('send', `tcp://ann:secret@127.0.0.1:${a!.stompPort}`, '/queue/orders', 'one')).code, 0);

  const d = await cluster.join('d', ['--config', '/dev/null']);
  const added = await fetch(`http://127.0.0.1:${a!.adminPort}/api/v1/members`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Basic ${btoa('ann:secret')}` },
    body: JSON.stringify({ id: 'd', address: `127.0.0.1:${d.peerPort}` }),
  });
  t.equal(added.status, 200, await added.text());
  const reason = /this node has no users, and nodes a, b and c have some: .*--config/;
  await until('node d to report that it has no users', async () => {
    const answer = await fetch(`http://127.0.0.1:${d.adminPort}/readyz`).catch(() => null);
    return answer !== null && reason.test(await answer.text());
  });

  const admin = `http://127.0.0.1:${d.adminPort}/api/v1`;
  for (const [method, path] of [
    ['GET', 'queues/orders/messages'],
    ['DELETE', 'queues/orders/messages'],
    ['GET', 'status'],
  ] as const) {
    const answer = await fetch(`${admin}/${path}`, { method });
    t.equal(answer.status, 403, `${method} ${path}`);
    t.match(await answer.json(), { reason });
  }
  (await until('node d to open its port', () => RawClient.open(d.stompPort).catch(() => null))).drop();
  for (const login of ['', 'ann:secret@']) {
    const received = await lockstep('receive', `tcp://${login}127.0.0.1:${d.stompPort}`, '/queue/orders');
    t.equal(received.code, 1);
    t.match(received.stderr, reason);
  }

  await cluster.kill(d, 'SIGTERM');
  cluster.revive(d, ['--config', `${cluster.directory}/lockstep.yaml`]);
  const uri = `tcp://ann:secret@127.0.0.1:${d.stompPort}`;
  await until('node d to accept users after the restart', async () => {
    return (await lockstep('send', uri, '/queue/orders', 'two')).code === 0;
  });
});
