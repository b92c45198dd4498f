import type { BrokerOptions } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';
import { messageFilter } from '@lockstep/stomp-server';

import { Pager } from '../../src/admin/paging.ts';
import { QueueService } from '../../src/admin/queue-service.ts';
import { QueueWork } from '../../src/admin/queue-work.ts';
import type { QueueAdminRequest, QueueAdminResult } from '../../src/admin/types.ts';
import { RunnerBench } from '../runner-bench.ts';
import { RequestNetwork } from '../requests/request-network.ts';

export interface QueueBench {
  readonly bench: RunnerBench;
  readonly service: QueueService;
  readonly network: RequestNetwork;
  /** Carries out the request, and calls `meanwhile` in each turn. */
  carryOut(request: QueueAdminRequest, meanwhile?: (turn: number) => void): Promise<QueueAdminResult>;
  send(count: number, colour?: string, destination?: string): Promise<void>;
}

/** The operators' service for queues, on a master whose log commits when the test says so. */
export async function startQueueBench(options: Partial<BrokerOptions> = {}): Promise<QueueBench> {
  // The master copies the record of a message that moves into a stream.
  const records = { payload: (position: number): Uint8Array => bench.record(position), read: () => {} };
  const bench: RunnerBench = await RunnerBench.start(1e9, {}, { records, ...options });
  const { broker } = bench;
  const { clock } = bench.world.host('care').start();
  const network = new RequestNetwork();
  const work = new QueueWork({ clock, broker, records: bench, filterOf: messageFilter, hasHost: () => false });
  const service = new QueueService({
    node: 'a' as NodeId,
    clock,
    broker,
    records: bench,
    requests: network.join('a'),
    work,
    pager: new Pager(clock),
  });
  bench.attach('p');
  let token = 0;
  return {
    bench,
    service,
    network,
    async carryOut(request, meanwhile = () => {}) {
      let outcome: QueueAdminResult | null = null;
      void service.carryOut(request).then((one) => (outcome = one));
      for (let turn = 0; outcome === null; turn++) {
        meanwhile(turn);
        await bench.commitAll();
        work.notifyProgress();
      }
      return outcome;
    },
    async send(count, colour = '', destination = '/queue/q') {
      const headerBlock = new TextEncoder().encode(colour === '' ? '' : `colour:${colour}\n`);
      const message = { envelope: 2, headerBlock, body: new TextEncoder().encode('body'), attributes: null };
      for (let i = 0; i < count; i++) {
        bench.runner.submit({ type: 'send', session: 'p' as never, token: ++token, destination, message });
      }
      await bench.commitAll();
    },
  };
}
