/** `lockstep` with nodes that have no broker. The variable FAKE selects how they fail. */
import { once } from 'node:events';

import { FakeNode } from '@lockstep/admin/testing';
import { AssertionError, DiskError } from '@lockstep/kernel';
import type { BrokerNodeOptions } from '@lockstep/node';

import { run } from '../src/main.ts';

class OpenNode extends FakeNode {
  override stop(): Promise<void> {
    return process.env['FAKE'] === 'stuck' ? new Promise(() => {}) : super.stop();
  }

  override onFailure(listener: (error: Error) => void): void {
    if (process.env['FAKE'] === 'disk') setImmediate(() => listener(new DiskError('EIO', 'sync', 'journal/1.seg')));
  }
}

await run(process.argv.slice(2), async (options: BrokerNodeOptions) => {
  // The test ends the start by writing to standard input.
  if (process.env['FAKE'] === 'starting') await once(process.stdin, 'data');
  const listeners = [];
  for (const { kind, listen } of options.listeners) {
    const { address } = await options.network.listen(listen, (connection) => connection.destroy());
    listeners.push({ kind, bound: address, advertised: address } as const);
  }
  if (process.env['FAKE'] === 'assertion') {
    setImmediate(() => {
      throw new AssertionError('two and two are five');
    });
  }
  return new OpenNode(options, { listeners, peers: options.cluster.listen });
});
