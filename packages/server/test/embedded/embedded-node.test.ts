import t from 'tap';

import { FakeNode } from '@lockstep/admin/testing';
import { DiskError } from '@lockstep/kernel';
import type { BrokerNodeOptions } from '@lockstep/node';

import { EmbeddedNode } from '../../src/embedded/embedded-node.ts';
import { readOptions, withDefaults } from '../../src/embedded/read-options.ts';

class FaultyNode extends FakeNode {
  fail: (error: Error) => void = () => {};

  override onFailure(listener: (error: Error) => void): void {
    this.fail = listener;
  }
}

t.test('a fault of the node is reported after the broker has closed', async (t) => {
  const settings = readOptions(withDefaults({}, '/tmp/unused'), '/');
  const node = new FaultyNode(settings as unknown as BrokerNodeOptions, {
    listeners: [{ kind: 'stomp', bound: { host: '127.0.0.1', port: 1 }, advertised: { host: 'x', port: 1 } }],
    peers: null,
  });
  const steps: string[] = [];
  const host = { close: async (): Promise<void> => void steps.push('closed') };
  const broker = new EmbeddedNode(host, { node, admin: null, settings }, async () => void steps.push('removed data'));
  const reported = new Promise<Error>((resolve) => broker.onFailure(resolve));
  const fault = new DiskError('EIO', 'sync', 'journal/1.seg');
  node.fail(fault);
  t.equal(await reported, fault);
  t.same(steps, ['closed', 'removed data']);
});
