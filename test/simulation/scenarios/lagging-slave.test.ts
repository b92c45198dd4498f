import t from 'tap';

import { ScriptedCluster } from './scripted-cluster.ts';

const destination = '/queue/q';

/** A worker has got a job at the master, and then connects to a slave that does not have this job yet. */
async function reconnectBehind(ack: string) {
  const sim = await ScriptedCluster.start();
  const [master, slave] = sim.nodes;
  const [before, after] = [await sim.connect(master), await sim.connect(slave)];
  await sim.request(before, 'SUBSCRIBE', { id: '0', destination, ack });
  Object.assign(sim.world.wires.link(master.name, slave.name), { latencyMinMs: 200, latencyMaxMs: 200 });
  await sim.request(before, 'SEND', { destination }, 'job');
  await sim.until('the job', () => before.messages.length > 0);
  await sim.request(before, 'UNSUBSCRIBE', { id: '0' });
  return { sim, master, worker: after, id: before.messages[0]!.header('ack')! };
}

for (const ack of ['client', 'client-individual']) {
  for (const command of ['ACK', 'NACK'] as const) {
    t.test(`a slave that is behind accepts the ${command} of an earlier connection with ack:${ack}`, async (t) => {
      const { sim, worker, id } = await reconnectBehind(ack);
      worker.send(command, { id, receipt: 'old' });
      worker.send('SUBSCRIBE', { id: '0', destination, ack });
      await sim.until('the job or an ERROR', () => worker.messages.length > 0 || worker.error !== undefined);
      t.equal(worker.error, undefined);
      t.ok(worker.hasReceipt('old'));
      t.same(worker.bodies, ['job'], 'the frame has had no effect');
    });
  }
}

t.test('it answers the ACK of a worker that has subscribed again first', async (t) => {
  const { sim, worker, id } = await reconnectBehind('client-individual');
  worker.send('SUBSCRIBE', { id: '0', destination, ack: 'client-individual' });
  worker.send('ACK', { id, receipt: 'old' });
  await sim.until('the answer', () => worker.hasReceipt('old') || worker.error !== undefined);
  t.equal(worker.error, undefined);
  await sim.request(worker, 'SEND', { destination }, 'next');
  await sim.until('the next job', () => worker.bodies.includes('next'));
  t.same(worker.bodies, ['job', 'next']);
});

t.test('it also accepts the ACK if the master fails before it answers', async (t) => {
  const { sim, master, worker, id } = await reconnectBehind('client-individual');
  master.process!.pause();
  worker.send('ACK', { id, receipt: 'old' });
  await sim.until('the answer', () => worker.hasReceipt('old') || worker.error !== undefined);
  t.equal(worker.error, undefined);
});

t.test('it refuses an id that the master does not know either', async (t) => {
  const { sim, worker } = await reconnectBehind('client-individual');
  worker.send('ACK', { id: '4711', receipt: 'wrong' });
  await sim.until('the answer', () => worker.hasReceipt('wrong') || worker.error !== undefined);
  t.equal(worker.error, 'ACK: unknown message: this session was never given id 4711');
});
