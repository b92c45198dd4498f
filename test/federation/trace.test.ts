import type { Explanation } from '@lockstep/node';
import t from 'tap';

import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

t.test('a forwarded message can be traced to its id at the remote broker, also after fail-overs', async (t) => {
  const link = { to: 'hub', static: ['/queue/archive'] };
  const network = await Network.start([{ name: 'hub' }, { name: 'branch', nodes: 3, links: [link] }]);
  t.teardown(async () => network.stop(!t.passing()));
  const branch = network.broker('branch');
  const client = await RawClient.connected((await branch.settled()).stompPort);
  const controlLink = async (what: string): Promise<void> => {
    const { code, stderr } = await lockstep(what, 'hub', '--admin', `127.0.0.1:${(await branch.master()).adminPort}`);
    t.equal(code, 0, stderr);
  };
  await controlLink('pause');
  client.say('SEND\ndestination:/queue/archive\nreceipt:1\n\none\0');
  await client.receipt('1');
  const page = (await network.ask('branch', '/api/v1/queues/archive/messages')) as {
    readonly messages: readonly { readonly id: string }[];
  };
  const { id } = page.messages[0]!;
  await controlLink('resume');
  const ask = async (broker: string, subject: string): Promise<Explanation | null> =>
    (await network.ask(broker, `/api/v1/explain?subject=${subject}`)) as Explanation | null;
  /** Resolves with the id at the hub. `isKnown`: whether the hub can be asked. */
  const waitForTrace = async (when: string, isKnown: boolean): Promise<string> =>
    until(`the trace ${when}`, async () => {
      const [reason] = (await ask('branch', id))?.reasons ?? [];
      const isIt = reason?.code === 'left' && reason['broker'] === 'hub' && reason['link'] === 'hub';
      return isIt && (reason['id'] !== null) === isKnown ? String(reason['id']) : null;
    });

  const there = await waitForTrace('after the transfer', true);
  t.match(await ask('hub', there), { trace: { destination: '/queue/archive', path: ['branch'] } });
  // The master leaves the id out unless the hub tells it within a second.
  const explained = await until('`lockstep explain` to name an id at the hub', async () => {
    const { stdout } = await lockstep('explain', id, '--admin', `127.0.0.1:${branch.nodes[0]!.adminPort}`);
    return stdout.includes('its id there is') && stdout;
  });
  t.match(explained, `it was forwarded to broker hub through link hub; its id there is ${there}`);

  const killed = await branch.settled();
  await branch.kill(killed);
  t.equal(await waitForTrace('after SIGKILL', true), there);
  branch.revive(killed);
  await branch.settled();
  for (const node of branch.nodes) await branch.kill(node);
  for (const node of branch.nodes) branch.revive(node);
  t.equal(await waitForTrace('after a restart', true), there);

  const hub = network.broker('hub');
  await hub.kill(hub.nodes[0]!);
  await waitForTrace('without the hub', false);
});
