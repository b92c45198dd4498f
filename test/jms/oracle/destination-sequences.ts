/** Which consumer gets a message. */
import { until } from '../../harness/until.ts';
import { outcomeOfCall } from '../jms-client.ts';
import { listOf } from './random-messages.ts';
import type { JavaMessage } from '../jms-api.ts';
import type { JmsSequence, JmsTrial } from './trial.ts';

async function browse(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session('auto', {
    options: { 'prefetchPolicy.queueBrowserPrefetch': random.pick([1, 500]) },
  });
  trial.note('an empty queue', (await session.browse(name)).length);
  for (let i = 0; i < 8; i++) await session.send(name, `m${i}`, { properties: { size: random.below(4) } });
  await session.send(name, 'last');
  for (const selector of [null, 'size > 1'])
    for (const message of await session.browse(name, selector)) trial.note('browsed', await trial.describe(message));
  await trial.takeUntil('after browsing', await session.consumer(name));
}

async function subscribeDurably(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const topic = `topic://${name}`;
  const sender = await trial.session();
  const publish = async (round: number): Promise<void> => {
    for (let i = 1 + random.below(4); i > 0; i--)
      await sender.send(topic, `m${round}.${i}`, { properties: { size: random.below(4) } });
  };
  for (let round = 0; round < 6; round++) {
    const session = await trial.session('client', { clientId: name });
    if (random.chance(0.25)) await trial.attempt('unsubscribe', session.jms.unsubscribe('durable'));
    // Another selector begins a new subscription.
    const selector = random.pick([null, null, null, 'size > 1']);
    const consumer = await session.durable(topic, 'durable', selector);
    await publish(round);
    await sender.send(topic, `last ${round}`, { properties: { size: 9 } });
    const messages = await trial.takeUntil(`with the selector ${selector}`, consumer, `last ${round}`);
    if (random.chance(0.7)) await messages[0]!.acknowledge();
    await session.client.close();
    await publish(round);
  }
}

async function misuseSubscriptions(trial: JmsTrial): Promise<void> {
  const { name } = trial;
  const topic = `topic://${name}`;
  const session = await trial.session('auto', { clientId: name });
  await trial.attempt('a client id in use', trial.connect({ clientId: name }));
  await trial.attempt('without a client id', (await trial.session()).durable(topic, 'durable'));
  await trial.attempt('unsubscribe from nothing', session.jms.unsubscribe('durable'));
  const consumer = await session.durable(topic, 'durable');
  await trial.attempt('a second subscriber', session.durable(topic, 'durable'));
  const other = await session.client.session();
  await trial.attempt('unsubscribe while in use', other.jms.unsubscribe('durable'));
  await other.send(topic, 'last');
  await trial.takeUntil('the first subscriber goes on', consumer);
  await consumer.close();
  await trial.attempt('unsubscribe', session.jms.unsubscribe('durable'));
  await session.client.close();
  await trial.attempt('a client id that is free again', trial.connect({ clientId: name }));
}

async function ignoreLocal(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const topic = `topic://${name}`;
  const [local, remote] = [await trial.session('auto', { clientId: name }), await trial.session()];
  const consumers = {
    noLocal: await local.consumer(topic, null, true),
    'durable with noLocal': await local.durable(topic, 'durable', null, true),
    plain: await local.consumer(topic),
  };
  const senders = [local, await local.client.session(), remote];
  for (let i = 0; i < 8; i++) await random.pick(senders).send(topic, `m${i}`);
  await remote.send(topic, 'last');
  for (const [step, consumer] of Object.entries(consumers)) await trial.takeUntil(step, consumer);
}

async function request(trial: JmsTrial, create: 'createTemporaryQueue' | 'createTemporaryTopic'): Promise<void> {
  const { name } = trial;
  // The responder hears of a new destination through an advisory, which the request may overtake at ActiveMQ.
  const responder = await trial.session('auto', { options: { watchTopicAdvisories: false } });
  const requester = await trial.session();
  const temporary = await requester.jms[create]();
  const replies = await requester.consumer(temporary);
  await requester.send(name, 'request', { replyTo: temporary });
  const replyTo = await (await trial.take('the request', await responder.consumer(name))).getJMSReplyTo();
  trial.note('the name is the same', (await replyTo.getQualifiedName()) === (await temporary.getQualifiedName()));
  await responder.send(replyTo, 'reply', { isPersistent: trial.random.chance(0.5) });
  await trial.take('the reply', replies);
  await requester.send(temporary, 'from its owner');
  await trial.take('from its owner', replies);
  await trial.attempt('a consumer of another connection', responder.consumer(replyTo));
  await trial.attempt('delete while in use', temporary.delete());
  await replies.close();
  await trial.attempt('delete', temporary.delete());
  await trial.attempt('its owner sends to it', requester.send(temporary, 'late'));
  const second = await requester.jms[create]();
  const watcher = await trial.session();
  const isKnown = async (): Promise<boolean> => (await outcomeOfCall(watcher.send(second, 'early'))) === 'ok';
  await until('another connection to hear of the destination', isKnown);
  await requester.client.close();
  await until('it to hear of the end', async () => !(await isKnown()));
  await trial.attempt('a reply after its owner has closed', watcher.send(second, 'late'));
}

async function group(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session();
  const groups = ['red', 'green', 'blue'];
  const send = async (id: string): Promise<unknown> => session.send(name, id, { properties: { JMSXGroupID: id } });
  const first = await session.consumer(name);
  for (const id of groups) await send(id);
  for (const id of groups) await trial.take(`the new group ${id}`, first);
  for (const id of listOf(8, () => random.pick(groups))) {
    await send(id);
    await trial.take('a known group', first);
  }
  const second = await session.consumer(name);
  await first.close();
  for (const [i, id] of [...groups, ...groups].entries()) {
    await session.send(name, id, { properties: { JMSXGroupID: id, JMSXGroupSeq: i === 3 ? -1 : i + 1 } });
    await trial.take('the group has moved', second);
  }
  await send(groups[0]!);
  await trial.take('a closed group begins again', second);
}

/** The broker chooses a consumer for each group, so only the groups' messages are noted, as one consumer has got them. */
async function shareGroups(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const received: JavaMessage[][] = [[], [], []];
  for (const messages of received)
    await (await (await trial.session()).consumer(name)).setMessageListener((message) => messages.push(message));
  const sender = await trial.session();
  const ids = listOf(24, () => `g${random.below(5)}`);
  for (const [i, id] of ids.entries()) await sender.send(name, `${id} m${i}`, { properties: { JMSXGroupID: id } });
  await until('all messages', () => received.flat().length >= ids.length);
  const texts = await Promise.all(received.map(async (all) => Promise.all(all.map(async (one) => one.getText()))));
  for (const id of new Set(ids)) {
    const shares = texts.map((all) => all.filter((text) => text.startsWith(id)));
    trial.note(
      id,
      shares.filter(({ length }) => length > 0),
    );
  }
}

/** The consumer with the option gets all messages while it is there. */
function preferring(option: string): JmsSequence {
  return async (trial) => {
    const { random, name } = trial;
    const session = await trial.session();
    const other = await session.consumer(name);
    const preferred = await session.consumer(`${name}?${option}`);
    for (const consumer of [preferred, other]) {
      for (let i = 3 + random.below(6); i > 0; i--) await session.send(name, `m${i}`);
      await session.send(name, 'last');
      await trial.takeUntil(consumer === other ? 'the other consumer' : option, consumer);
      await consumer.close();
    }
  };
}

async function useVirtualTopic(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session();
  const topic = `VirtualTopic.${name}`;
  await (await session.consumer(`Consumer.away.${topic}`)).close();
  const present = [await session.consumer(`Consumer.here.${topic}`), await session.consumer(`topic://${topic}`)];
  for (let i = 2 + random.below(4); i > 0; i--) await session.send(`topic://${topic}`, `m${i}`);
  await session.send(`topic://${topic}`, 'last');
  await trial.takeUntil('the queue of a virtual topic', present[0]!);
  await trial.takeUntil('the queue of a virtual topic', await session.consumer(`Consumer.away.${topic}`));
  await trial.takeUntil('a subscriber', present[1]!);
}

async function useWildcards(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session();
  const patterns = ['>', '*.b', 'a.*', 'a.>', '*.*'];
  const consumers = [];
  for (const pattern of patterns) consumers.push(await session.consumer(`topic://${name}.${pattern}`));
  const randomName = (): string => [name, ...listOf(1 + random.below(3), () => random.pick(['a', 'b']))].join('.');
  for (let i = 0; i < 8; i++) await session.send(`topic://${randomName()}`, `m${i}`);
  await session.send(`topic://${name}.a.b`, 'last');
  for (const [i, pattern] of patterns.entries()) await trial.takeUntil(pattern, consumers[i]!);
  const queues = await session.consumer(`${name}.>`);
  // Different queues have no common order.
  for (let i = 0; i < 4; i++) {
    await session.send(randomName(), `m${i}`);
    await trial.take('from any queue', queues);
  }
}

async function useComposites(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session();
  const places = [`queue://${name}.a`, `queue://${name}.b`, `topic://${name}.c`];
  const consumers = [];
  for (const place of places) consumers.push(await session.consumer(place));
  for (let i = 0; i < 4; i++) await session.send(places.toSpliced(random.below(3), 1).join(','), `m${i}`);
  await session.send(places.join(','), 'last');
  for (const consumer of consumers) await trial.takeUntil('sent to a composite', consumer);
  for (const kind of ['queue', 'topic']) {
    const consumer = await session.consumer(`${kind}://${name}.x,${name}.y`);
    for (const part of ['y', 'x']) {
      await session.send(`${kind}://${name}.${part}`, part);
      await trial.take('from a composite', consumer);
    }
  }
}

export const destinationSequences: Readonly<Record<string, JmsSequence>> = {
  browsers: browse,
  'durable subscriptions': subscribeDurably,
  'client ids, and subscriptions in use': misuseSubscriptions,
  noLocal: ignoreLocal,
  'temporary queues': async (trial) => request(trial, 'createTemporaryQueue'),
  'temporary topics': async (trial) => request(trial, 'createTemporaryTopic'),
  groups: group,
  'groups with several consumers': shareGroups,
  'exclusive consumers': preferring('consumer.exclusive=true'),
  'consumer priority': preferring('consumer.priority=5'),
  'virtual topics': useVirtualTopic,
  wildcards: useWildcards,
  composites: useComposites,
};
