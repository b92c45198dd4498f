import t from 'tap';

import { until } from '../harness/index.ts';
import type { ProcessNode, ReceiptClient } from '../harness/index.ts';
import { connectToHost, hostSettings, startWithHosts } from './virtual-host-support.ts';

const name = '/named-temp-queue/ID-host.example-40123-1';
const claim = { 'lockstep-temporary': 'claim' };
const list = '/session/temporary-destinations';

/** `ann` and `bob` may use one queue of `shop`, and `dee` may only read it. In `lab`, `ann` has all rights. */
const settings = {
  virtualHosts: [
    { name: 'shop', groups: ['shop', 'lab', 'default'] },
    { name: 'lab', groups: ['shop'] },
  ],
  permissions: [
    { host: 'shop', match: '/queue/prices', read: ['shop', 'lab', 'default'], write: ['shop', 'lab'], create: ['lab'] },
    { host: 'lab', match: '>', read: ['shop'], write: ['shop'] },
    hostSettings.permissions.at(-1)!,
  ],
};

function listedBy({ raw }: ReceiptClient): readonly string[] {
  const changes = raw.frames.filter(({ headers }) => headers['subscription'] === list);
  return changes.map(({ headers }) => `${headers['lockstep-temporary']} ${headers['lockstep-temporary-destination']}`);
}

t.test(
  "a named temporary queue belongs to one user of one host, and outlives SIGKILL of its owner's node",
  async (t) => {
    const cluster = await startWithHosts(3, settings);
    t.teardown(async () => cluster.stop(!t.passing()));
    const master = await cluster.settled();
    const [one, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
    const open = (node: ProcessNode, login: string, host = 'shop'): Promise<ReceiptClient> =>
      until(`a connection of ${login}`, async () => {
        const client = await connectToHost(node, login, host, { 'on-refusal': 'continue' });
        return client.answer.command === 'CONNECTED' && client;
      });
    const [ann, bob, dee] = [await open(master, 'ann'), await open(one, 'bob'), await open(one, 'dee')];
    const [annsList, annInLab] = [await open(other, 'ann'), await open(other, 'ann', 'lab')];
    for (const client of [annsList, annInLab, dee]) t.equal(await client.subscribe(list), 'RECEIPT');
    t.equal(await bob.subscribe('/queue/prices'), 'RECEIPT');

    t.equal(await bob.send(name, '', claim), 'RECEIPT');
    t.equal(await bob.subscribe(name), 'RECEIPT');
    t.equal(await ann.send(name, '', claim), 'RECEIPT', "another user's claim of the name is no obstacle");
    t.equal(await bob.send(name, "bob's own"), 'RECEIPT');
    t.equal(await annsList.send('/queue/prices', 'request', { 'reply-to': name }), 'RECEIPT');
    const fullName = (await bob.message('request')).headers['reply-to']!;
    t.match(await dee.send(name, '', claim), /needs the write permission/);
    t.equal(await annInLab.send(fullName, 'from another host'), 'RECEIPT');
    t.match(await annInLab.send(name, 'from another host'), /does not exist/);
    t.match(await (await open(one, 'bob')).subscribe(fullName), /not a temporary destination of this connection/);

    await cluster.kill(master);
    t.equal(await bob.send(fullName, 'reply', { 'lockstep-temporary': 'check' }), 'RECEIPT');
    const again = await open(other, 'ann');
    t.equal(await again.send(name, '', claim), 'RECEIPT');
    t.equal(await again.subscribe(name), 'RECEIPT');
    t.equal((await again.message('reply')).headers['destination'], name);
    t.same(again.bodies, ['reply']);

    await again.leave();
    await until('the deletion', () => listedBy(annsList).length === 2);
    t.same(listedBy(annsList), [`created ${name}`, `deleted ${name}`]);
    t.same([listedBy(annInLab), listedBy(dee)], [[], []]);
    t.match(await annsList.send(name, 'too late'), /does not exist/);
    t.same(bob.bodies.toSorted(), ["bob's own", 'request']);
  },
);
