import { AssertionError } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import type { NodeRequests } from '../../src/requests/node-requests.ts';
import { declined, MasterRequest } from '../../src/requests/request-router.ts';
import type { NodeRequest } from '../../src/requests/request-router.ts';
import { RequestNetwork, voters } from './request-network.ts';
import { wireSamples } from './wire-samples.ts';

const b = 'b' as NodeId;

/** Node a asks, and node b is the master. */
function start(): { readonly network: RequestNetwork; readonly asker: NodeRequests; readonly server: NodeRequests } {
  const network = new RequestNetwork();
  network.master = b;
  return { network, asker: network.join('a'), server: network.join(b) };
}

function rowOf(
  requests: NodeRequests,
  name: string,
): MasterRequest<unknown[], unknown> | NodeRequest<unknown[], unknown> {
  return requests[name as keyof NodeRequests] as never;
}

t.test('every request has the JSON of the released versions, and reaches its own handler only', async (t) => {
  const { network, asker, server } = start();
  const served: unknown[] = [];
  for (const [name, { reply }] of Object.entries(wireSamples)) {
    rowOf(server, name).serve((...args) => {
      served.push([name, args]);
      return JSON.parse(reply);
    });
  }
  for (const [name, { to, args, request, reply }] of Object.entries(wireSamples)) {
    const row = rowOf(asker, name);
    const outcome = await (row instanceof MasterRequest ? row.ask(...args) : row.ask(b, ...args));
    t.strictSame(
      [
        row instanceof MasterRequest ? 'master' : 'node',
        network.sent.splice(0),
        served.splice(0),
        JSON.stringify(outcome.reply),
      ],
      [to, [[b, request]], [[name, args]], reply],
      name,
    );
  }
});

t.test('each cause of a missing reply has its own name', async (t) => {
  const { network, asker, server } = start();
  t.same(await asker.describeQueue.ask('q'), { failure: 'declined' }, 'no handler');
  server.describeQueue.serve((queue) => (queue === 'later' ? declined : 'none'));
  t.same(await asker.describeQueue.ask('later'), { failure: 'declined' });
  t.same(await asker.describeQueue.ask('q'), { reply: 'none' });
  t.equal(await network.nodes.get(b)!({ care: { queue: 'q' } }, false), null, 'a node that is not asked as the master');
  network.replyWith(b, { name: 5 });
  t.same(await asker.describeQueue.ask('q'), { failure: 'malformed' });
  await asker.describeQueue.ask('q');
  t.match(network.logged, { length: 1, 0: /^ignored a malformed reply to the request care.queue: / });
  network.nodes.delete(b);
  t.same(await asker.describeQueue.ask('q'), { failure: 'silent' });
  network.master = null;
  t.same(await asker.describeQueue.ask('q'), { failure: 'no-master' });
});

t.test('a node declines a request whose handler fails, unless one of its own invariants is violated', async (t) => {
  const { network, asker, server } = start();
  server.removeJob.serve((id) => Promise.reject(id === '1' ? new Error('too bad') : new AssertionError('a bug')));
  t.same(await asker.removeJob.ask('1'), { failure: 'declined' });
  t.same(network.logged, ['could not serve the request removeJob: Error: too bad']);
  await t.rejects(asker.removeJob.ask('2'), { name: 'AssertionError' });
});

t.test('fields that a newer version adds are passed on', async (t) => {
  const { network, asker } = start();
  const reply = { later: 1, done: false, why: 'new-cause', reason: 'x' };
  network.replyWith(b, reply);
  t.equal(JSON.stringify((await asker.removeJob.ask('1')).reply), JSON.stringify(reply));
});

t.test('a list of all nodes begins with the own items, and names the nodes without a usable reply', async (t) => {
  const network = new RequestNetwork();
  const [dead, witness] = voters('dead', 'witness');
  const others = [{ ...dead!, alive: false }, { ...witness!, part: 'witness' } as const];
  const { clocks } = network.join('a', () => [...voters('b', 'a', 'old', 'odd', 'silent'), ...others]);
  const [own, other] = ['a', 'b'].map((node) => ({ node: node as NodeId, isMaster: false, clockMs: 1, brokerMs: 1 }));
  clocks.serve(() => [own!]);
  for (const name of ['b', 'dead', 'witness']) network.replyWith(name, [other]);
  network.replyWith('old', null);
  network.replyWith('odd', [null]);
  t.same(await clocks.collect(), { items: [own, other], missing: ['old', 'odd', 'silent', 'dead'] });
});
