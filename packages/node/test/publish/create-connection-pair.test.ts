import type { Connection } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { createConnectionPair } from '../../src/publish/create-connection-pair.ts';

/** Collects the events of a connection. */
function eventsOf(connection: Connection): string[] {
  const seen: string[] = [];
  connection.start({
    data: (chunk) => seen.push(Buffer.from(chunk).toString()),
    drain: () => seen.push('drain'),
    end: () => seen.push('end'),
    close: (error) => seen.push(error === null ? 'closed' : error.code),
  });
  return seen;
}

function start(): { readonly ends: readonly [Connection, Connection]; readonly turn: () => Promise<unknown> } {
  const world = new SimWorld(1);
  const ends = createConnectionPair(world.host('a').start().clock, { host: '127.0.0.1', port: 7 });
  return { ends, turn: () => world.simulation.runUntil(world.simulation.nowMs + 1) };
}

t.test('data reaches the other end in order and in a later turn, and each direction ends separately', async (t) => {
  const { ends, turn } = start();
  const [near, far] = ends;
  near.write(Buffer.from('early'));
  const [here, there] = [eventsOf(near), eventsOf(far)];
  near.write(Buffer.from('a'));
  t.same(there, []);
  await turn();
  t.same(there.splice(0), ['early', 'a']);
  far.pause();
  near.write(Buffer.from('b'));
  near.end();
  await turn();
  t.same(there, []);
  far.resume();
  await turn();
  t.same(there.splice(0), ['b', 'end']);
  far.write(Buffer.from('c'));
  far.end();
  await turn();
  t.same([here, there], [['c', 'end', 'closed'], ['closed']]);
  t.equal(far.remote.port, 7);
});

t.test('destroying one end drops data in transit and resets the other end once', async (t) => {
  const { ends, turn } = start();
  const [here, there] = [eventsOf(ends[0]), eventsOf(ends[1])];
  ends[1].write(Buffer.from('x'));
  ends[0].destroy();
  ends[0].destroy();
  ends[1].write(Buffer.from('y'));
  await turn();
  t.same([here, there], [['closed'], ['reset']]);
});
