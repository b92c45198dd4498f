/**
 * Writes the archives of `killedClusters` that are missing: `node test/upgrade/make-killed-clusters.ts`.
 *
 * It needs the right to listen at the ports 2 to 4. The logs keep the members' addresses, and nodes that open the data
 * later must meet nobody there.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { archiveOf, killedClusters, loadQueue, smallFiles, witnessFlags } from './killed-clusters.ts';
import type { KilledCluster, KilledFacts } from './killed-clusters.ts';
import { churn, fill } from './stored-data.ts';
import { holding, relaunch } from './versions.ts';

const addresses: Readonly<Record<string, string>> = { a: '127.0.0.1:2', b: '127.0.0.1:3', c: '127.0.0.1:4' };
const members = Object.entries(addresses).map(([id, address]) => `${id}=${address}`);
const [loadMessages, inFlightMax] = [200, 20];

async function make(killed: KilledCluster): Promise<void> {
  const cluster = await ProcessCluster.start({
    launch: { build: await buildReleased(killed.heldSince ?? killed.version) },
    config: smallFiles,
    age: null,
    flagsOf: async (id) => ['--peer-listen', addresses[id]!, '--members', members.join(), ...witnessFlags(killed, id)],
  });
  try {
    if (killed.heldSince !== undefined) {
      const build = await buildReleased(killed.version);
      for (const node of cluster.nodes) {
        await relaunch(cluster, node, { ...(node.id === 'a' && holding), build });
        await cluster.connected();
      }
    }
    const master = await cluster.settled();
    const behind = cluster.fullNodes.find((node) => node !== master)!;
    await churn(master);
    await fill(master);
    const producer = await RawClient.connected(master.stompPort);
    let sent = 0;
    const sendUntil = async (receipts: number): Promise<void> => {
      await until(`${receipts} receipts`, () => {
        for (; sent < producer.count('RECEIPT') + inFlightMax; sent++)
          producer.say(`SEND\ndestination:${loadQueue}\nreceipt:${sent}\n\n${sent}\0`);
        return producer.count('RECEIPT') >= receipts;
      });
    };
    await sendUntil(loadMessages);
    const signal = killed.isStopped === true ? 'SIGTERM' : 'SIGKILL';
    await cluster.kill(behind, signal);
    await sendUntil(sent + loadMessages);
    await Promise.all(cluster.nodes.map((node) => cluster.kill(node, signal)));

    const facts: KilledFacts = { behind: behind.id, confirmed: producer.count('RECEIPT') };
    writeFileSync(join(cluster.directory, 'facts.json'), JSON.stringify(facts));
    // A node writes its reserve again, which would take most of the archive. An archive cannot hold a socket.
    const content = ['--exclude=reserve*', '--exclude=lock*', '--owner=0', '--group=0', 'facts.json', 'a', 'b', 'c'];
    execFileSync('tar', ['-czf', archiveOf(killed), '-C', cluster.directory, ...content]);
  } finally {
    await cluster.stop();
  }
}

for (const killed of killedClusters) if (!existsSync(archiveOf(killed))) await make(killed);
