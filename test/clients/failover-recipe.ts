/** Follows the recipe for a local network in docs/operate/failover.md. */
import { connect } from '@lockstep/client';
import { parse } from 'yaml';

import { printedBlock } from '../harness/manual.ts';
import { silences } from '../harness/packet-filter.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';

type Client = Awaited<ReturnType<typeof connect>>;

/** The headers of the SEND and of the SUBSCRIBE for each kind of message that a client of the lost node holds. */
const heldKinds = {
  message: [{}, {}],
  group: [{ JMSXGroupID: 'one' }, {}],
  exclusive: [{}, { 'activemq.exclusive': 'true' }],
} as const;

export class FailoverRecipe {
  readonly cluster: ProcessCluster;
  /** The connections that the clients have lost so far. */
  disconnects = 0;
  #rounds = 0;

  private constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
  }

  /** Call `enterOwnNetwork` first. */
  static async start(): Promise<FailoverRecipe> {
    const config = printedBlock('operate/failover', 'lease:');
    return new FailoverRecipe(await ProcessCluster.start({ config, hasDefaultElection: true }));
  }

  /** Connects with the options of the page, and tries this node first. */
  async connect(first: ProcessNode): Promise<Client> {
    const options = parse(/\{.*\}/s.exec(printedBlock('operate/failover', 'heartBeatMs'))![0]) as object;
    const uris = [...new Set([first, ...this.cluster.nodes])].map((node) => this.cluster.uriOf(node));
    return connect(`failover:(${uris.join()})?randomize=false`, {
      ...options,
      onDisconnected: () => this.disconnects++,
    });
  }

  /** Silences a node, and brings it back when all parties work again. Returns the milliseconds that each has waited. */
  async loseNode(role: 'master' | 'slave', silence: string): Promise<Readonly<Record<string, number>>> {
    const master = await this.cluster.connected();
    const [slave, healthyNode] = this.cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
    const lostNode = role === 'master' ? master : slave;
    const healthy = await this.connect(healthyNode);
    const lost = await this.connect(lostNode);
    const prefix = `/queue/round-${++this.#rounds}`;
    const parties: Record<string, () => Promise<unknown>> = {
      'new client': async () => (await this.connect(lostNode)).close(),
    };
    for (const [name, client] of Object.entries({ healthy, lost })) {
      const queue = `${prefix}.${name}`;
      const subscription = await client.subscribe(queue);
      parties[`client at the ${name} node`] = async () => Promise.all([client.send(queue, 'new'), subscription.next()]);
    }
    for (const [kind, [sendHeaders, headers]] of Object.entries(heldKinds)) {
      const queue = `${prefix}.${kind}`;
      const holder = await lost.subscribe(queue, { headers });
      await healthy.send(queue, 'held', { headers: sendHeaders });
      await holder.next();
      const successor = await healthy.subscribe(queue, { headers });
      parties[`held ${kind}`] = async () => Promise.race([holder.next(), successor.next()]);
    }

    const sinceMs = performance.now();
    const bringBack = silences[silence]!(this.cluster, lostNode);
    const waits = await Promise.all(
      Object.entries(parties).map(async ([name, worksAgain]) => {
        await worksAgain();
        return [name, Math.round(performance.now() - sinceMs)] as const;
      }),
    );
    // A client that loses its connection just now has nothing left to confirm.
    await Promise.allSettled([healthy.close(), lost.close()]);
    await bringBack();
    return Object.fromEntries(waits);
  }
}
