import t from 'tap';
import { ConnectionBench } from './support.ts';

/** The number of line ends after CONNECTED, if no other frame follows. */
function countHeartBeats(bytes: Buffer): number {
  return bytes.subarray(bytes.indexOf(0) + 2).filter((octet) => octet === 0x0a).length;
}

t.test('the broker sends a heart-beat after half of the agreed interval, and none while it sends frames', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected('heart-beat:0,1000\n');
  await bench.pass(5050);
  const count = countHeartBeats(client.received);
  t.ok(count >= 9 && count <= 10, `${count} heart-beats in 5 s`);
  client.chunks.length = 0;
  for (let i = 0; i < 30; i++) {
    client.send(`BEGIN\ntransaction:${i}\nreceipt:${i}\n\n\0`);
    await bench.pass(200);
  }
  t.equal(client.received.toString().split('\0').length - 1, 30);
  t.notOk(client.received.toString().includes('\0\n\n'), 'no heart-beats between receipts');
});

t.test('with a long interval, the broker sends a heart-beat only shortly before it is due', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected('heart-beat:0,10000\n');
  await bench.pass(7400);
  t.equal(countHeartBeats(client.received), 0);
  await bench.pass(200);
  t.equal(countHeartBeats(client.received), 1);
});

t.test('a silent client is disconnected after twice the agreed heart-beat interval', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected('heart-beat:1000,0\n');
  await bench.pass(1900);
  t.notOk(client.ended);
  client.send('\n');
  await bench.pass(1900);
  t.notOk(client.ended, 'a line end counts as a heart-beat');
  await bench.pass(250);
  t.ok(client.ended);
  t.match(
    client.received.toString(),
    /ERROR\nmessage:No heart-beat for 2000 ms.*one every 1000 ms\nerror-code:timed-out\n/,
  );
  t.same(bench.broker.asked, ['endSession lost']);
  await bench.pass(3100);
  t.equal(bench.count.open, 0, 'the broker does not wait for the client to close');
});

t.test('the broker does not disconnect a silent client while it does not read from it', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected('heart-beat:500,0\n');
  bench.broker.isAccepting = false;
  client.send('SEND\ndestination:/queue/a\n\nx\0');
  await bench.pass(10_000);
  t.notOk(client.ended);
  bench.broker.acceptAgain();
  await bench.pass(900);
  t.notOk(client.ended, 'the timeout starts when the broker reads again');
  await bench.pass(300);
  t.ok(client.ended);
});

t.test('the broker sends heart-beats while it does not read from the client', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected('heart-beat:500,500\n');
  bench.broker.isAccepting = false;
  client.send('SEND\ndestination:/queue/a\n\nx\0');
  client.chunks.length = 0;
  await bench.pass(10_000);
  const count = client.received.filter((octet) => octet === 0x0a).length;
  t.ok(count >= 38 && count === client.received.length, `${count} heart-beats in 10 s, and nothing else`);
});

t.test('a broker process that was suspended does not disconnect its clients', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected('heart-beat:1000,0\n');
  const [server] = bench.world.host('server').processes;
  await bench.pass(1000);
  server!.pause();
  await bench.pass(1600);
  client.send('\n');
  await bench.pass(100);
  server!.resume();
  await bench.pass(500);
  t.notOk(client.ended, 'the overdue timer runs before the line end is read');
  await bench.pass(2500);
  t.ok(client.ended, 'a client that stays silent is disconnected');
});

t.test('the broker accepts heart-beat intervals that are too long for a timer', async () => {
  const bench = await ConnectionBench.start();
  const client = await bench.connected('heart-beat:999999999999999,999999999999999\n');
  await bench.pass(60_000);
  t.notOk(client.ended);
  t.equal(countHeartBeats(client.received), 0);
});
