import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import t from 'tap';

import { Authority } from '../harness/certificates.ts';
import { ProgramRun } from '../harness/program-runs.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

/** Consumes the queue. Returns the bodies of all messages, including later ones. */
async function consume(port: number, queue: string): Promise<readonly string[]> {
  const received: string[] = [];
  const client = await RawClient.connected(port);
  client.socket.on('data', () => {
    for (const { command, body } of client.frames.splice(0)) if (command === 'MESSAGE') received.push(body.toString());
  });
  client.say(`SUBSCRIBE\nid:1\ndestination:${queue}\n\n\0`);
  return received;
}

async function send(port: number, queue: string, ...bodies: readonly string[]): Promise<void> {
  const client = await RawClient.connected(port);
  for (const body of bodies) client.say(`SEND\ndestination:${queue}\nreceipt:${body}\n\n${body}\0`);
  for (const body of bodies) await client.receipt(body);
  client.drop();
}

t.test('changed settings of links apply while the broker runs', async (t) => {
  const network = await Network.start([{ name: 'hub' }, { name: 'branch' }]);
  t.teardown(async () => network.stop(!t.passing()));
  const [hub, branch] = [network.port('hub'), network.port('branch')];
  const controlLink = async (what: string): Promise<void> => {
    const answer = await fetch(
      `http://127.0.0.1:${network.broker('branch').nodes[0]!.adminPort}/api/v1/links/hub/${what}`,
      {
        method: 'POST',
      },
    );
    t.ok(answer.ok, `${what}: ${await answer.text()}`);
  };
  /** Sends a marker. Earlier messages to other queues would arrive before it. */
  const passes = async (from: number, to: number, mark: string): Promise<void> => {
    const marks = await consume(to, `/queue/${mark}`);
    await send(from, `/queue/${mark}`, mark);
    await until(`${mark} to pass`, () => marks.length === 1);
  };

  const atHub = await consume(hub, '/queue/orders');
  await send(branch, '/queue/orders', '1');
  t.equal(await network.depth('branch', '/queue/orders'), 1, 'there is no link yet');

  await network.relink('branch', [{ to: 'hub', duplex: false }]);
  await until('the new link to forward the message', () => atHub.length === 1);
  const atBranch = await consume(branch, '/queue/replies');
  await send(hub, '/queue/replies', '2');
  await passes(branch, hub, 'one-way');
  t.equal(await network.depth('hub', '/queue/replies'), 1, 'no message returns over a one-way link');

  await network.relink('branch', ['hub']);
  await until('the message to return over the duplex link', () => atBranch.length === 1);

  const kept = await consume(hub, '/queue/private.a');
  const left = await consume(hub, '/queue/other');
  await network.relink('branch', [
    {
      to: 'hub',
      include: ['/queue/private.>', '/queue/included', '/queue/archive'],
      exclude: ['/queue/private.>'],
      static: ['/queue/archive'],
    },
  ]);
  await send(branch, '/queue/private.a', '3');
  await send(branch, '/queue/other', '4');
  await send(branch, '/queue/archive', '5');
  await passes(branch, hub, 'included');
  t.same([await network.depth('branch', '/queue/private.a'), await network.depth('branch', '/queue/other')], [1, 1]);
  await until(
    'the message of the static queue to be at the hub',
    async () => (await network.depth('hub', '/queue/archive')) === 1,
  );
  await network.relink('branch', ['hub']);
  await until('the excluded messages to pass after the change', () => kept.length === 1 && left.length === 1);

  await controlLink('pause');
  await until('the pause', async () => (await network.links('branch'))[0]?.state === 'paused');
  await send(branch, '/queue/orders', '6');
  t.equal(await network.depth('branch', '/queue/orders'), 1);
  await controlLink('resume');
  await until('the message to pass after the pause', () => atHub.length === 2);
  // A removed link stays in the list while a message is bound to it.
  await until('the receipt of the hub', async () => (await network.links('branch'))[0]?.bound === 0);

  await network.relink('branch', []);
  await until('the link to be gone', async () => (await network.links('branch')).length === 0);
  await send(branch, '/queue/orders', '7');
  t.equal(await network.depth('branch', '/queue/orders'), 1);
  t.same(atHub, ['1', '6']);
});

t.test('a removed only link with a filter stays forgotten when another link is added', async (t) => {
  const exclude = ['/topic/private.>'];
  const network = await Network.start([
    { name: 'old' },
    { name: 'new' },
    { name: 'branch', links: [{ to: 'old', exclude }] },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  for (const [i, to] of ['old', 'new', 'old'].entries()) {
    if (i > 0) await network.relink('branch', [{ to, exclude }]);
    const received = await consume(network.port(to), `/queue/q${i}`);
    await send(network.port('branch'), `/queue/q${i}`, to);
    await until(`the message to reach ${to}`, () => received.length === 1);
    await until('its receipt', async () => (await network.links('branch'))[0]?.bound === 0);
    t.match(await network.links('branch'), { length: 1, 0: { name: to } });
    await network.relink('branch', []);
    await until('the link to be gone', async () => (await network.links('branch')).length === 0);
  }
});

t.test('messages of a static queue pass after SIGKILL, a transfer of mastership and a restart', async (t) => {
  const network = await Network.start([
    { name: 'hub' },
    {
      name: 'branch',
      nodes: 3,
      settings: patientSettings,
      links: [{ to: 'hub', duplex: false, static: ['/queue/archive'] }],
    },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const branch = network.broker('branch');
  let sent = 0;
  const passes = async (when: string): Promise<void> => {
    const master = await branch.settled();
    await send(master.stompPort, '/queue/archive', String(++sent));
    await until(`messages to pass ${when}`, async () => (await network.depth('hub', '/queue/archive')) === sent);
  };
  await passes('at first');

  const killed = await branch.settled();
  await branch.kill(killed);
  await passes('after SIGKILL');
  branch.revive(killed);

  const before = await branch.settled();
  const answer = await fetch(`http://127.0.0.1:${before.adminPort}/api/v1/transfer`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: '{}',
  });
  t.ok(answer.ok, await answer.text());
  await until('another master', async () => (await branch.settled()) !== before);
  await passes('after a transfer');

  for (const node of branch.nodes) await branch.kill(node);
  for (const node of branch.nodes) branch.revive(node);
  await passes('after a restart');
  await until('the queue to be empty', async () => (await network.depth('branch', '/queue/archive')) === 0);
});

t.test('messages bound to a lost broker can be released to other consumers', async (t) => {
  const network = await Network.start([{ name: 'hub' }, { name: 'branch', links: ['hub'] }]);
  t.teardown(async () => network.stop(!t.passing()));
  const hub = network.broker('hub');
  const first = await consume(network.port('hub'), '/queue/orders');
  await send(network.port('branch'), '/queue/orders', '0');
  await until('the route to be known', () => first.length === 1);
  await until('the receipt of the hub', async () => (await network.links('branch'))[0]?.bound === 0);
  const sender = await RawClient.connected(network.port('branch'));
  // The suspended node receives nothing, and its connections stay open.
  hub.signal(hub.nodes[0]!, 'SIGSTOP');
  for (const body of ['1', '2', '3']) sender.say(`SEND\ndestination:/queue/orders\n\n${body}\0`);
  await until('the messages to be bound', async () => (await network.links('branch'))[0]?.bound === 3);
  await hub.kill(hub.nodes[0]!);
  await until('the link to be down', async () => (await network.links('branch'))[0]?.state !== 'open');
  const received = await consume(network.port('branch'), '/queue/orders');
  const { adminPort } = network.broker('branch').nodes[0]!;
  const answer = await fetch(`http://127.0.0.1:${adminPort}/api/v1/links/hub/release`, { method: 'POST' });
  t.ok(answer.ok, await answer.text());
  await until('the local consumer to receive the messages', () => received.length === 3);
  t.same(received, ['1', '2', '3']);
});

t.test('both sides of a link verify certificates', async (t) => {
  const directory = t.testdir();
  const [ours, others] = [await Authority.create('ours'), await Authority.create('others')];
  const config = join(directory, 'hub.yaml');
  await writeFile(
    config,
    JSON.stringify({
      broker: 'hub',
      data: join(directory, 'hub'),
      tls: await ours.certify(directory, 'hub'),
      listeners: [{ stomps: '127.0.0.1:0', clientCertificates: 'required' }],
      users: [{ name: 'branch', link: true }],
    }),
  );
  const hub = new ProgramRun(['start', '--config', config]);
  const network = await Network.start([{ name: 'branch' }]);
  t.teardown(async () => {
    hub.child.kill('SIGKILL');
    await hub.ended;
    await network.stop(!t.passing());
  });
  const { stomps } = JSON.parse(await hub.line(/"msg":"ready"/)) as { readonly stomps: string };
  const to = { to: 'hub', uri: `ssl://${stomps}`, tls: await ours.certify(directory, 'branch') };
  const strange = await others.certify(directory, 'strange');
  for (const [tls, expected] of [
    [{ ...to.tls, ca: strange.ca }, /untrusted/],
    // The hub closes the connection after the handshake.
    [{ ...to.tls, cert: strange.cert, key: strange.key }, /untrusted|closed the connection/],
  ] as const) {
    await network.relink('branch', [to]);
    await network.linked('branch');
    await network.relink('branch', [{ ...to, tls }]);
    const reason = await until('the link to be refused', async () => {
      const [link] = await network.links('branch');
      return link === undefined || link.state === 'open' ? null : (link.lastError?.reason ?? null);
    });
    t.match(reason, expected);
  }
});
