/** Unusual names, and features in combination. */
import { outcomeOfCall, untilExpired } from '../jms-client.ts';
import type { JmsSequence, JmsTrial } from './trial.ts';

const atMostOnce = { 'redeliveryPolicy.maximumRedeliveries': 0 };

async function useUnusualNames(trial: JmsTrial): Promise<void> {
  for (const suffix of ['/a/b', ' with space', ':a', '::a', '.größe', '#a', '..a', '-a_b$c@d', '\\a', '%41', '.']) {
    const name = `${trial.name}${suffix}`;
    const session = await trial.session('auto', { clientId: name });
    const consumers = [await session.consumer(`queue://${name}`), await session.durable(`topic://${name}`, name)];
    for (const kind of ['queue', 'topic']) await session.send(`${kind}://${name}`, 'text', { replyTo: name });
    for (const consumer of consumers) await trial.take(`the name ${suffix}`, consumer);
    await consumers[1]!.close();
    await trial.attempt('unsubscribe', session.jms.unsubscribe(name));
  }
}

async function browseHeldMessages(trial: JmsTrial): Promise<void> {
  const session = await trial.session('client');
  for (const text of ['received', 'prefetched']) await session.send(trial.name, text);
  await trial.take('received', await session.consumer(trial.name));
  for (const message of await session.browse(trial.name)) trial.note('browsed', await trial.describe(message));
}

async function rejectAsSubscriber(trial: JmsTrial): Promise<void> {
  const { name } = trial;
  const session = await trial.session('transacted', { options: atMostOnce, clientId: name });
  const consumer = await session.durable(`topic://${name}`, 'durable');
  const other = await trial.session();
  await other.send(`topic://${name}`, 'text', { properties: { trial: name } });
  await trial.take('a delivery', consumer);
  await session.jms.rollback();
  await trial.take('a rejected dead letter', await other.consumer('ActiveMQ.DLQ', `trial = '${name}'`));
}

async function expireInBuffer(trial: JmsTrial): Promise<void> {
  const { name } = trial;
  const session = await trial.session();
  const consumer = await session.consumer(name);
  await untilExpired(await session.send(name, 'text', { ttlMs: 300, properties: { trial: name } }));
  await session.send(name, 'last');
  await trial.takeUntil('not expired', consumer);
  await trial.take('an expired dead letter', await session.consumer('ActiveMQ.DLQ', `trial = '${name}'`));
}

/** With this option, the client acknowledges each message in its transaction before it checks the expiry. */
async function expireInTransaction(trial: JmsTrial): Promise<void> {
  const { name } = trial;
  const [client, other] = [await trial.connect({ options: { nonBlockingRedelivery: true } }), await trial.session()];
  const session = await client.session('transacted');
  const consumer = await session.consumer(name);
  await untilExpired(await other.send(name, 'text', { ttlMs: 300, properties: { trial: name } }));
  await other.send(name, 'last');
  await trial.takeUntil('not expired', consumer);
  trial.note('commit', await outcomeOfCall(session.jms.commit()));
  await trial.take('an expired dead letter', await other.consumer('ActiveMQ.DLQ', `trial = '${name}'`));
  trial.note('the ExceptionListener', client.heard.map(String));
}

async function scheduleInTransaction(trial: JmsTrial): Promise<void> {
  const session = await trial.session('transacted');
  const properties = { AMQ_SCHEDULED_DELAY: 1 };
  await session.send(trial.name, 'rolled back', { properties });
  await session.jms.rollback();
  await session.send(trial.name, 'last', { properties });
  await session.jms.commit();
  await trial.takeUntil('a scheduled message', await session.consumer(trial.name));
}

async function selectByFields(trial: JmsTrial): Promise<void> {
  const { name } = trial;
  const session = await trial.session();
  await session.send(name, 'grouped', { properties: { JMSXGroupID: 'g', JMSXGroupSeq: 2 }, replyTo: 'replies' });
  await session.send(name, 'expiring', { ttlMs: 86_400_000, properties: { ratio: { type: 'float', value: '0.5' } } });
  const selectors = [
    ...["JMSXGroupID = 'g'", 'JMSXGroupSeq = 2', 'JMSXGroupSeq = 0', 'JMSExpiration > 0', 'JMSExpiration = 0'],
    ...['JMSRedelivered = FALSE', 'JMSXDeliveryCount = 1', "JMSReplyTo = 'queue://replies'", 'JMSReplyTo IS NULL'],
    ...[`JMSDestination = 'queue://${name}'`, 'ratio = 0.5', '-ratio < 0', 'JMSXGroupSeq % 2 = 0', 'TRUE', ' '],
    ...['ratio < 0x10', 'ratio < 1L', "jmsxgroupid = 'g'", "JMSXGroupID like 'g' and not false"],
  ];
  for (const selector of selectors) {
    const browsing = session.browse(name, selector);
    const outcome = await outcomeOfCall(browsing);
    trial.note(
      selector,
      outcome === 'ok' ? await Promise.all((await browsing).map(async (one) => one.getText())) : outcome,
    );
  }
}

export const edgeSequences: Readonly<Record<string, JmsSequence>> = {
  'unusual names': useUnusualNames,
  'a browser beside a consumer': browseHeldMessages,
  'dead letters of a durable subscriber': rejectAsSubscriber,
  "expiry in a consumer's buffer": expireInBuffer,
  'expiry in a transaction with nonBlockingRedelivery': expireInTransaction,
  'a schedule in a transaction': scheduleInTransaction,
  'selectors on the fields of a message': selectByFields,
};
