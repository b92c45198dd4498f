/** A listener with `detectOpenWire`, which `auto://` becomes. `activemq.test.ts` uses one with JMS clients. */
import { readFileSync } from 'node:fs';

import { connect } from '@lockstep/client';
import { createBroker } from '@lockstep/server';
import t from 'tap';

import { Authority } from '../../harness/certificates.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';

t.test('a client that sends nothing gives its place back, and does not hold up a stop', async (t) => {
  for (const connectMs of ['100ms', '1h']) {
    const listeners = [{ stomp: '127.0.0.1:0', detectOpenWire: true }];
    const broker = await createBroker({ listeners, limits: { connectMs, connections: 1 } });
    const silent = await RawClient.open(Number(new URL(broker.url).port));
    if (connectMs === '100ms') {
      await until('the end of the silent connection', () => silent.ended);
      await t.resolves((await connect(`failover:(${broker.url})`)).close());
    }
    await t.resolves(broker.close());
    await until('the end of the silent connection', () => silent.ended);
  }
});

t.test('the certificate of a client still logs it in', async (t) => {
  const directory = t.testdir();
  const authority = await Authority.create('one port');
  const [own, ann] = [await authority.certify(directory, 'broker'), await authority.certify(directory, 'ann')];
  const broker = await createBroker({
    listeners: [{ stomps: '127.0.0.1:0', detectOpenWire: true, clientCertificates: 'required' }],
    tls: { cert: own.cert, key: own.key, ca: own.ca },
    users: [{ name: 'ann' }],
    populateJMSXUserID: true,
  });
  const read = (path: string): string => readFileSync(path, 'utf8');
  const client = await connect(broker.url, { tls: { ca: read(own.ca), cert: read(ann.cert), key: read(ann.key) } });
  t.teardown(async () => {
    await client.close();
    await broker.close();
  });
  await client.send('/queue/a', 'm');
  t.equal((await client.pull('/queue/a'))?.headers.get('JMSXUserID'), 'ann');
});
