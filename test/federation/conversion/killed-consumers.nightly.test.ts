/** A message that kills each JVM that receives it, at a converted broker with one TLS port for STOMP and OpenWire. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { connect } from '@lockstep/client';
import { convertFiles } from '@lockstep/convert';
import { createBroker } from '@lockstep/server';
import t from 'tap';
import { parse } from 'yaml';

import { keyStores } from '../../compatibility/servers/java-keys.ts';
import { Authority } from '../../harness/certificates.ts';
import { until } from '../../harness/until.ts';
import { startJava } from '../../jms/java.ts';
import { JmsClient } from '../../jms/jms-client.ts';

t.setTimeout(0);

t.test('it becomes a dead letter after seven deliveries, as at ActiveMQ', async (t) => {
  const directory = t.testdir({
    'activemq.xml': '<broker><transportConnector uri="auto+ssl://127.0.0.1:0"/></broker>',
  });
  const { contents } = await convertFiles([join(directory, 'activemq.xml')], { hasLink: false });
  const authority = await Authority.create('conversion');
  const certificate = await authority.certify(directory, 'broker');
  keyStores(certificate, directory);
  const broker = await createBroker({
    ...(parse(contents.get('broker.yaml')!) as object),
    listeners: [{ stomps: '127.0.0.1:0', detectOpenWire: true }],
    tls: { cert: certificate.cert, key: certificate.key },
  });
  const client = await connect(broker.url, { tls: { ca: readFileSync(certificate.ca, 'utf8') } });
  t.teardown(async () => {
    await client.close();
    await broker.close();
  });
  await client.send('/queue/jobs', 'fatal', { headers: { persistent: 'true' } });

  let kills = 0;
  for (let isDead = false; !isDead && kills < 10;) {
    const java = startJava(t, '6');
    const system = java.classNamed<{ setProperty(name: string, value: string): Promise<unknown> }>('java.lang.System');
    await system.setProperty('javax.net.ssl.trustStore', join(directory, 'trusted.p12'));
    await system.setProperty('javax.net.ssl.trustStorePassword', 'changeit');
    const consumer = await (await (await JmsClient.connect(java, broker.url)).session('transacted')).consumer('jobs');
    await until('the message or its dead letter', async () => {
      isDead = (await client.pull('/queue/ActiveMQ.DLQ')) !== null;
      return isDead || (await consumer.receiveNoWait()) !== null;
    });
    if (!isDead) kills++;
    await java.kill();
  }
  t.equal(kills, 7);
});
