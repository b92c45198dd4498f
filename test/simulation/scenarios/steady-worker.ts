import type { SimProcess } from '@lockstep/testkit';

import { bodyText, SimClient } from '../sim-client.ts';
import type { SimCluster } from '../sim-cluster.ts';

const jobMs = 50;

/** A consumer at one node, which works on one job at a time and acknowledges it. */
export class SteadyWorker {
  readonly deliveries: { readonly body: string; readonly isMarked: boolean; readonly atMs: number }[] = [];
  readonly client: SimClient;
  isSubscribed = false;

  /** `headers`: those of its SUBSCRIBE. */
  constructor(process: SimProcess, cluster: SimCluster, node: string, headers: Readonly<Record<string, string>>) {
    const { clock } = process;
    const addresses = cluster.addresses.filter(({ host }) => host === node);
    let freeAtMs = 0;
    let connection = 0;
    this.client = new SimClient(`worker at ${node}`, process, addresses, {
      connected: (client) =>
        client.send('SUBSCRIBE', Object.entries({ id: 'jobs', ack: 'client-individual', receipt: 'r', ...headers })),
      frame: (client, frame) => {
        this.isSubscribed ||= frame.command === 'RECEIPT';
        if (frame.command !== 'MESSAGE') return;
        const atMs = clock.monotonicMs();
        this.deliveries.push({ body: bodyText(frame), isMarked: frame.header('redelivered') === 'true', atMs });
        freeAtMs = Math.max(freeAtMs, atMs) + jobMs;
        const receivedOn = connection;
        clock.setTimer(freeAtMs - atMs, () => {
          if (connection === receivedOn) client.send('ACK', [['id', frame.header('ack')!]]);
        });
      },
      disconnected: () => {
        connection++;
      },
    });
  }

  get bodies(): readonly string[] {
    return this.deliveries.map(({ body }) => body);
  }
}
