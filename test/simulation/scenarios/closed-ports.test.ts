/** A node refuses new connections until its first master, and after a long time without one. */
import type { NetworkError } from '@lockstep/kernel';
import t from 'tap';

import type { SimNode } from '../sim-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

async function start(portsWithoutMaster: 'closed' | 'open') {
  const scripted = await ScriptedCluster.start((plain) => ({
    ...plain,
    cluster: { ...plain.cluster, portsWithoutMaster },
  }));
  const { world, cluster } = scripted;
  const { network } = world.host('prober').start();
  const addressOf = ({ name }: SimNode) => cluster.addresses.find(({ host }) => host === name)!;
  const probe = (node: SimNode): Promise<string> =>
    world.simulation.run(() =>
      network.connect(addressOf(node), 1000).then(
        (connection) => {
          connection.start({ data() {}, drain() {}, end() {}, close() {} });
          connection.destroy();
          return 'open';
        },
        ({ code }: NetworkError) => code,
      ),
    );
  return { scripted, cluster, probe };
}

for (const [setting, withoutMaster] of [
  ['closed', 'refused'],
  ['open', 'open'],
] as const) {
  t.test(`with portsWithoutMaster: ${setting}`, async (t) => {
    const { scripted, cluster, probe } = await start(setting);
    const [master, slave, last] = scripted.nodes;
    cluster.kill(master);
    cluster.kill(slave);
    await scripted.pass(9000);
    t.equal(await probe(last), 'open', 'for as long as a slow fail-over takes');
    await scripted.pass(2000);
    t.equal(await probe(last), withoutMaster, 'long before it closes the connections of its clients');
    cluster.start(slave);
    await scripted.pass(5000);
    t.same([await probe(slave), await probe(last)], ['open', 'open']);
    await scripted.pass(15_000);
    t.equal(await probe(last), 'open', 'the outage is forgotten');

    cluster.kill(slave);
    cluster.kill(last);
    cluster.start(master);
    await scripted.pass(1000);
    t.equal(await probe(master), withoutMaster, 'before its first master');
    cluster.start(last);
    await scripted.pass(5000);
    t.equal(await probe(master), 'open');
  });
}
