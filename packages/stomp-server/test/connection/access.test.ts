import t from 'tap';
import { fullAccess } from '@lockstep/core';
import type {
  Access,
  AccessControl,
  Action,
  Admission,
  ConnectCredentials,
  ConnectionOrigin,
  Denial,
  Permission,
} from '@lockstep/core';
import { delivery, errorOf } from '../session/support.ts';
import { ConnectionBench } from './support.ts';

/** Answers at once with `immediateAnswer`, or when the test calls a function in `waiting`. */
class ScriptedAccessControl implements AccessControl {
  readonly claims: ConnectCredentials[] = [];
  readonly claimants: ConnectionOrigin[] = [];
  readonly waiting: ((admission: Admission) => void)[] = [];
  immediateAnswer: Admission | null = null;
  cancelled = 0;

  admit(claim: ConnectCredentials, from: ConnectionOrigin, answer: (admission: Admission) => void): () => void {
    this.claims.push(claim);
    this.claimants.push(from);
    if (this.immediateAnswer === null) this.waiting.push(answer);
    else answer(this.immediateAnswer);
    return () => (this.cancelled += 1);
  }
}

class Ann implements Access {
  readonly user = 'ann';
  readonly owner = 'ann';
  generation = 1;
  revoked: string | null = null;
  mayLink = false;

  maySendAs(): boolean {
    return true;
  }
  readonly lacking = new Map<string, Permission>();

  denies(action: Action, destination: string): Denial | null {
    const permission = this.lacking.get(`${action} ${destination}`);
    return permission === undefined ? null : { permission, destination };
  }
}

const CONNECT = 'CONNECT\naccept-version:1.2\nhost:h\nlogin:ann\npasscode:secret\nreceipt:c\n\n\0';

async function startWithAnn(): Promise<{ bench: ConnectionBench; access: Ann; control: ScriptedAccessControl }> {
  const access = new Ann();
  const control = new ScriptedAccessControl();
  control.immediateAnswer = { outcome: 'admitted', access };
  return { bench: await ConnectionBench.start({ access: control }), access, control };
}

t.test('access control gets the login and origin of a client, whose frames wait for the answer', async (t) => {
  const control = new ScriptedAccessControl();
  const bench = await ConnectionBench.start({ access: control });
  const client = await bench.connect();
  client.send(`${CONNECT}SEND\ndestination:/queue/a\nreceipt:1\n\nx\0`);
  await bench.until(() => control.waiting.length === 1);
  await bench.pass(100);
  t.same(control.claims, [{ login: 'ann', passcode: 'secret', host: 'h' }]);
  t.match(control.claimants, [{ remote: { host: 'client' }, certifiedNames: undefined }]);
  t.same(bench.broker.asked, [], 'no request before the answer');
  t.equal(client.chunks.length, 0);
  control.waiting[0]!({ outcome: 'admitted', access: fullAccess });
  await bench.until(() => client.frames.length === 2);
  t.match(client.frames, [/^CONNECTED\n/, 'RECEIPT\nreceipt-id:1']);
  t.same(bench.broker.asked, ['send /queue/a "" x']);
});

t.test('a refused client gets an ERROR with the reason, and its later frames have no effect', async (t) => {
  for (const late of [false, true]) {
    const control = new ScriptedAccessControl();
    const refusal: Admission = { outcome: 'refused', message: 'CONNECT: wrong', hint: 'Try the right one.' };
    if (!late) control.immediateAnswer = refusal;
    const bench = await ConnectionBench.start({ access: control });
    const client = await bench.connect();
    client.send(`${CONNECT}SEND\ndestination:/queue/a\n\nx\0`);
    if (late) {
      await bench.until(() => control.waiting.length === 1);
      control.waiting[0]!(refusal);
    }
    await bench.until(() => client.ended);
    t.equal(errorOf(client.frames), 'CONNECT: wrong');
    t.match(client.frames[0], /receipt-id:c\n/);
    t.match(client.frames[0], /Try the right one\./);
    t.same(bench.broker.requests, []);
  }
});

t.test('the connection closes without an ERROR if access control is overloaded or too slow', async (t) => {
  const control = new ScriptedAccessControl();
  const bench = await ConnectionBench.start({ access: control, limits: { connectMs: 5000 } });
  const [one, two] = [await bench.connect(), await bench.connect()];
  one.send(CONNECT);
  await bench.until(() => control.waiting.length === 1);
  two.send(CONNECT);
  await bench.until(() => control.waiting.length === 2);
  control.waiting[0]!({ outcome: 'overloaded', message: 'too many' });
  await bench.until(() => one.ended);
  t.equal(one.received.length, 0);
  await bench.pass(4000);
  t.notOk(two.ended);
  await bench.pass(1100);
  t.ok(two.ended);
  t.equal(two.received.length, 0);
  one.connection.end();
  two.connection.end();
  await bench.until(() => bench.count.open === 0);
  t.equal(control.cancelled, 1, 'the login without an answer is cancelled');
  control.waiting[1]!({ outcome: 'admitted', access: fullAccess });
  t.same(bench.broker.requests, [], 'a late answer has no effect');
});

t.test('the check of a login does not count as waiting for the broker', async (t) => {
  const control = new ScriptedAccessControl();
  const bench = await ConnectionBench.start({ access: control });
  bench.broker.isAccepting = false;
  const client = await bench.connect();
  client.send(CONNECT);
  await bench.pass(1400);
  bench.broker.acceptAgain();
  await bench.pass(2000);
  control.waiting[0]!({ outcome: 'admitted', access: fullAccess });
  await bench.pass(100);
  t.match(client.frames, [/^CONNECTED\n/]);
});

t.test('a lost connection cancels its pending login at once, and a half-closed connection does not', async (t) => {
  const control = new ScriptedAccessControl();
  const bench = await ConnectionBench.start({ access: control });
  const [gone, finished] = [await bench.connect(), await bench.connect()];
  gone.send(CONNECT);
  await bench.until(() => control.waiting.length === 1);
  finished.send(`${CONNECT}SEND\ndestination:/queue/a\nreceipt:1\n\nx\0`);
  await bench.until(() => control.waiting.length === 2);
  gone.connection.destroy();
  await bench.pass(100);
  t.equal(control.cancelled, 1);
  t.equal(control.claimants[1]!.isLeaving?.(), false);
  finished.connection.end();
  await bench.pass(100);
  t.equal(control.claimants[1]!.isLeaving?.(), true, 'a half-closed connection counts as leaving');
  t.equal(control.cancelled, 1);
  control.waiting[1]!({ outcome: 'admitted', access: fullAccess });
  await bench.until(() => finished.frames.length === 2);
  t.match(finished.frames, [/^CONNECTED\n/, 'RECEIPT\nreceipt-id:1']);
});

t.test('the broker reads a limited amount of input before it admits the client', async (t) => {
  const control = new ScriptedAccessControl();
  const bench = await ConnectionBench.start({ access: control });
  const client = await bench.connect();
  client.send(CONNECT);
  await bench.until(() => control.waiting.length === 1);
  const frame = `SEND\ndestination:/queue/a\n\n${'x'.repeat(10_000)}\0`;
  for (let i = 0; i < 500; i++) client.send(frame);
  await bench.pass(1000);
  t.ok(client.connection.bufferedBytes > 1_000_000, `${client.connection.bufferedBytes} bytes are not read`);
  control.waiting[0]!({ outcome: 'admitted', access: fullAccess });
  await bench.until(() => bench.broker.requests.length === 500);
  t.equal(bench.broker.requests.length, 500);
});

t.test('the ERROR for a forbidden SEND or SUBSCRIBE names the destination and the missing permission', async (t) => {
  const refused: [string, Permission, string, string][] = [
    [
      'write /queue/a',
      'write',
      'SEND\ndestination:/queue/a\nreceipt:1\n\nx\0',
      'SEND /queue/a: user ann has no write permission',
    ],
    [
      'write /queue/a',
      'create',
      'SEND\ndestination:a\nreceipt:1\n\nx\0',
      'SEND /queue/a: user ann has no create permission',
    ],
    [
      'read /topic/t',
      'read',
      'SUBSCRIBE\nid:1\ndestination:/topic/t\nreceipt:1\n\n\0',
      'SUBSCRIBE /topic/t: user ann has no read permission',
    ],
  ];
  for (const [wish, lacking, frame, error] of refused) {
    const { bench, access } = await startWithAnn();
    access.lacking.set(wish, lacking);
    const client = await bench.connected();
    client.send(frame);
    await bench.until(() => client.ended);
    t.equal(errorOf(client.frames), error);
    t.match(client.frames.at(-1), /receipt-id:1\n/);
    t.same(bench.broker.asked, ['endSession clean']);
  }
});

t.test('a revoked permission applies from the next SEND, also to the same destination', async (t) => {
  const { bench, access } = await startWithAnn();
  const client = await bench.connected();
  client.send('SEND\ndestination:/queue/a\nreceipt:1\n\nx\0');
  await bench.until(() => client.frames.length === 2);
  access.lacking.set('write /queue/a', 'write');
  access.generation += 1;
  client.send('SEND\ndestination:/queue/a\nreceipt:2\n\nx\0');
  await bench.until(() => client.ended);
  t.equal(errorOf(client.frames), 'SEND /queue/a: user ann has no write permission');
  t.same(bench.broker.asked, ['send /queue/a "" x', 'endSession clean']);
});

t.test('a COMMIT is refused if the client has lost a permission that the transaction needs', async (t) => {
  for (const denied of ['/queue/a', '/queue/other']) {
    const { bench, access } = await startWithAnn();
    const client = await bench.connected();
    client.send('BEGIN\ntransaction:t\n\n\0SEND\ndestination:/queue/a\ntransaction:t\nreceipt:1\n\nx\0');
    await bench.until(() => client.frames.length === 2);
    access.lacking.set(`write ${denied}`, 'write');
    access.generation += 1;
    client.send('COMMIT\ntransaction:t\nreceipt:2\n\n\0');
    await bench.until(() => client.frames.length === 3);
    if (denied === '/queue/other') t.match(client.frames[2], 'RECEIPT\nreceipt-id:2');
    else t.equal(errorOf(client.frames), 'COMMIT: SEND /queue/a: user ann has no write permission');
  }
});

t.test('only a user with admin permission can change the durable subscription of another user', async (t) => {
  for (const [change, frame, action] of [
    ['none', 'SUBSCRIBE', 'share'],
    ['replaced', 'SUBSCRIBE', 'end'],
    ['none', 'UNSUBSCRIBE', 'end'],
  ] as const) {
    const { bench, access } = await startWithAnn();
    bench.broker.change = change;
    access.lacking.set(`${action} /dsub/_.1.t`, 'admin');
    const client = await bench.connected();
    client.send(`${frame}\nid:1\ndestination:/topic/t\ndurable:true\nauto-delete:false\n\n\0`);
    await bench.until(() => client.ended);
    t.equal(errorOf(client.frames), `${frame} /dsub/_.1.t: user ann has no admin permission`);
    t.same(bench.broker.asked, ['endSession clean']);
  }
});

t.test('a client that loses its read permission or its account gets an ERROR and is disconnected', async (t) => {
  const { bench, access } = await startWithAnn();
  const reader = await bench.connected();
  reader.send('SUBSCRIBE\nid:1\ndestination:/queue/a\nreceipt:1\n\n\0');
  await bench.until(() => reader.frames.length === 2);
  const endpoint = bench.broker.endpoints.get(bench.broker.session)!;
  endpoint.recheckAccess();
  await bench.pass(100);
  t.notOk(reader.ended, 'the client still has its permission');
  access.lacking.set('read /queue/a', 'read');
  endpoint.recheckAccess();
  await bench.until(() => reader.ended);
  t.equal(errorOf(reader.frames), 'SUBSCRIBE /queue/a: user ann has no read permission');
  const other = await bench.connected();
  access.revoked = 'ann is not a user of this broker any more';
  bench.broker.endpoints.get(bench.broker.session)!.recheckAccess();
  await bench.until(() => other.ended);
  t.equal(errorOf(other.frames), 'ann is not a user of this broker any more');
});

t.test('no message overtakes the check of new permissions', async (t) => {
  const { bench, access } = await startWithAnn();
  const reader = await bench.connected();
  reader.send('SUBSCRIBE\nid:1\ndestination:/queue/a\nreceipt:1\n\n\0');
  await bench.until(() => reader.frames.length === 2);
  access.lacking.set('read /queue/a', 'read');
  access.generation += 1;
  bench.broker.give(delivery(bench.broker.session, { position: 1 }));
  await bench.until(() => reader.frames.length === 3);
  t.match(reader.frames[2], /^ERROR\n[^]*user ann has no read permission/);
});

t.test('a client whose access is revoked before its CONNECTED is refused', async (t) => {
  const { bench, access } = await startWithAnn();
  access.revoked = 'ann is not a user of this broker any more';
  const client = await bench.connect();
  client.send(CONNECT.replace('receipt:c', 'client-id:one'));
  await bench.until(() => client.frames.length > 0);
  t.equal(errorOf(client.frames), access.revoked);
});
