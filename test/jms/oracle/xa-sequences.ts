/** XA transactions whose connections stay up. `xa.test.ts` has the failures, which ActiveMQ handles wrongly. */
import { nextMessage, nextText, textsBefore } from '../jms-client.ts';
import { untilBuffered } from '../worker.ts';
import { ServerSessions, XaSession } from '../xa-session.ts';
import type { JavaConsumer } from '../jms-api.ts';
import type { JmsClient, JmsConnectOptions, JmsSession } from '../jms-client.ts';
import type { JmsSequence, JmsTrial } from './trial.ts';

const redelivery = {
  'redeliveryPolicy.initialRedeliveryDelay': 0,
  'redeliveryPolicy.redeliveryDelay': 0,
  'redeliveryPolicy.maximumRedeliveries': 3,
};

type Call = 'prepare' | 'commit' | 'commitInOnePhase' | 'rollback' | 'forget';

/** The ways in which a manager finishes a branch. */
const endings: readonly (readonly Call[])[] = [
  ['commitInOnePhase'],
  ['prepare', 'commit'],
  ['rollback'],
  ['prepare', 'rollback'],
];

async function connect(trial: JmsTrial, wishes: JmsConnectOptions = {}): Promise<JmsClient> {
  return trial.connect({ ...wishes, isXa: true, options: { ...redelivery, ...wishes.options } });
}

async function openXa(trial: JmsTrial, wishes: JmsConnectOptions = {}): Promise<XaSession> {
  return XaSession.open(await connect(trial, wishes));
}

async function decide(trial: JmsTrial, xa: XaSession, branch: string, calls: readonly Call[]): Promise<void> {
  for (const call of calls) trial.note(`${call} ${branch}`, await xa[call](branch));
}

/** Returns a function that notes what has reached the destination since its last call. */
async function watch(trial: JmsTrial, session: JmsSession, place: string): Promise<(when: string) => Promise<void>> {
  const consumer = await session.consumer(place);
  return async (when) => {
    await session.send(place, 'last');
    trial.note(`${place} ${when}`, await textsBefore('last', consumer));
  };
}

/** Takes what a queue still has, in any order. */
async function noteRest(trial: JmsTrial, session: JmsSession, queue: string): Promise<void> {
  await session.send(queue, 'last');
  const consumer = await session.consumer(queue);
  trial.note(`the rest of ${queue}`, [...(await textsBefore('last', consumer))].sort());
  await consumer.close();
}

type Subscribe = (session: JmsSession, place: string) => Promise<JavaConsumer>;

/** Relays two messages in each branch, and ends the branches in all ways. */
function relayFrom(kind: 'queue' | 'topic', subscribe: Subscribe): JmsSequence {
  return async (trial) => {
    const { name, random } = trial;
    const [input, queue, topic] = [`${kind}://${name}`, `queue://${name}.out`, `topic://${name}.out`];
    const options = { 'prefetchPolicy.all': random.pick([2, 1000]) };
    const [xa, plain] = [await openXa(trial, { clientId: name, options }), await trial.session()];
    const [consumer, recovery] = [await subscribe(xa.session, input), await openXa(trial)];
    const watchers = [await watch(trial, plain, queue), await watch(trial, plain, topic)];
    for (let i = 0; i < 6; i++) await plain.send(input, `order ${i}`);
    for (const [i, calls] of [...endings, endings[1]!].entries()) {
      const branch = `${name}${i}`;
      await xa.within(branch, async (session) => {
        for (const output of [queue, topic])
          await session.send(output, await trial.take('receive', consumer).then(async (order) => order.getText()));
      });
      for (const call of calls) {
        for (const noteArrivals of watchers) await noteArrivals(`before ${call}`);
        await decide(trial, xa, branch, [call]);
        trial.note('in doubt', await recovery.recover(name));
      }
    }
    for (const noteArrivals of watchers) await noteArrivals('at the end');
    await consumer.close();
    const next = await subscribe(xa.session, input);
    await plain.send(input, 'last');
    await xa.within(`${name}rest`, async () => trial.takeUntil('the rest', next));
  };
}

/** The application closes something while its branch holds one message, and its consumer has prefetched another. */
function closeEarly(what: 'consumer' | 'session', when: 'before end' | 'after end' | 'after prepare'): JmsSequence {
  return async (trial) => {
    const [client, plain] = [await connect(trial), await trial.session()];
    for (const [i, calls] of endings.entries()) {
      if (when === 'after prepare' && calls[0] !== 'prepare') continue;
      const [name, xa] = [`${trial.name}${i}`, await XaSession.open(client)];
      for (const text of ['received', 'prefetched']) await plain.send(name, text);
      const consumer = await xa.session.consumer(name);
      await untilBuffered(consumer, 2);
      const closeAt = async (moment: typeof when): Promise<void> => {
        if (moment === when) await (what === 'consumer' ? consumer : xa.session.jms).close();
      };
      await xa.within(name, async (session) => {
        await session.send(`${name}.out`, await nextText(consumer));
        await closeAt('before end');
      });
      await closeAt('after end');
      await decide(trial, xa, name, calls.slice(0, -1));
      await closeAt('after prepare');
      await decide(trial, xa, name, calls.slice(-1));
      // The answer shows that the broker has seen the close, which the client has put off until now.
      await xa.recover();
      const reader = await plain.consumer(name);
      const count = calls.includes('rollback') ? 2 : 1;
      const rest = [];
      while (rest.length < count) {
        const { body, headers } = await trial.describeNext(reader);
        rest.push(`${String(body)}, redelivered: ${headers['JMSRedelivered']}`);
      }
      trial.note('the next consumer', rest.sort());
      await reader.close();
      for (const queue of [name, `${name}.out`]) await noteRest(trial, plain, queue);
    }
  };
}

export const xaSequences: Readonly<Record<string, JmsSequence>> = {
  'XA from a queue': relayFrom('queue', async (session, place) => session.consumer(place)),
  'XA from a topic': relayFrom('topic', async (session, place) => session.consumer(place)),
  'XA from a durable subscription': relayFrom('topic', async (session, place) => session.durable(place, 'relay')),
  'XA with a consumer that closes before the end': closeEarly('consumer', 'before end'),
  'XA with a consumer that closes after the end': closeEarly('consumer', 'after end'),
  'XA with a consumer that closes after the vote': closeEarly('consumer', 'after prepare'),
  'XA with a session that closes after the end': closeEarly('session', 'after end'),

  'XA with empty and unknown branches': async (trial) => {
    const [{ name }, xa] = [trial, await openXa(trial)];
    for (const call of ['prepare', 'commitInOnePhase', 'rollback'] as const) {
      await xa.within(`${name}empty ${call}`, async () => {});
      await decide(trial, xa, `${name}empty ${call}`, [call]);
    }
    for (const call of ['commit', 'commitInOnePhase', 'rollback', 'forget'] as const)
      await decide(trial, xa, `${name}unknown`, [call]);
    await xa.within(`${name}unprepared`, async (session) => session.send(name, 'unprepared'));
    await decide(trial, xa, `${name}unprepared`, ['commit', 'rollback']);
    await xa.within(`${name}twice`, async (session) => session.send(name, 'prepared twice'));
    await decide(trial, xa, `${name}twice`, ['prepare', 'prepare', 'commit']);
    trial.note('in doubt', await xa.recover(name));
    await noteRest(trial, await trial.session(), name);
  },

  'XA with a suspended branch': async (trial) => {
    const [{ name }, xa, plain] = [trial, await openXa(trial), await trial.session()];
    const [outer, inner, output] = [`${name}outer`, `${name}inner`, `${name}.out`];
    for (const text of ['first', 'second', 'third']) await plain.send(name, text);
    const [consumer, noteArrivals] = [await xa.session.consumer(name), await watch(trial, plain, output)];
    await xa.start(outer);
    await xa.session.send(output, await nextText(consumer));
    await xa.end(outer, 'suspend');
    await xa.within(inner, async (session) => session.send(output, 'inner'));
    await decide(trial, xa, inner, trial.random.pick(endings.slice(0, 2)));
    await noteArrivals('while it is suspended');
    await xa.start(outer, 'resume');
    // The client acknowledges the first message again with this one.
    await xa.session.send(output, await nextText(consumer));
    await xa.end(outer);
    await decide(trial, xa, outer, trial.random.pick(endings.slice(0, 2)));
    await noteArrivals('at the end');
    await xa.session.client.close();
    await noteRest(trial, plain, name);
  },

  'XA with two sessions in one branch': async (trial) => {
    const [client, plain] = [await connect(trial), await trial.session()];
    const [receiver, sender] = [await XaSession.open(client), await XaSession.open(client)];
    trial.note('the same resource manager', await receiver.isSameRM(sender));
    const consumer = await receiver.session.consumer(trial.name);
    for (const text of ['first', 'second', 'third']) await plain.send(trial.name, text);
    for (const [i, calls] of [...endings, endings[1]!].entries()) {
      const branch = `${trial.name}${i}`;
      await receiver.start(branch);
      await sender.start(branch, 'join');
      const order = await trial.take('receive', consumer);
      await receiver.end(branch);
      await sender.session.send(`${trial.name}.out`, await order.getText());
      await sender.end(branch);
      await decide(trial, trial.random.pick([receiver, sender]), branch, calls);
    }
    await client.close();
    for (const queue of [trial.name, `${trial.name}.out`]) await noteRest(trial, plain, queue);
  },

  'XA with a connection that closes': async (trial) => {
    const [plain, recovery] = [await trial.session(), await openXa(trial)];
    for (const outcome of [null, 'commit', 'rollback'] as const) {
      const [name, xa] = [`${trial.name}${outcome}`, await openXa(trial)];
      for (const text of ['received', 'prefetched']) await plain.send(name, text);
      const consumer = await xa.session.consumer(name);
      await xa.within(name, async (session) => session.send(`${name}.out`, await nextText(consumer)));
      if (outcome !== null) await decide(trial, xa, name, ['prepare']);
      await xa.session.client.close();
      trial.note('in doubt', await recovery.recover(name));
      for (const queue of [name, `${name}.out`]) await noteRest(trial, plain, queue);
      if (outcome === null) continue;
      await decide(trial, recovery, name, [outcome]);
      for (const queue of [name, `${name}.out`]) await noteRest(trial, plain, queue);
    }
  },

  'XA with rollbacks until the dead letter': async (trial) => {
    const [{ name }, xa, plain] = [trial, await openXa(trial), await trial.session()];
    await plain.send(name, 'failing', { properties: { trial: name } });
    const consumer = await xa.session.consumer(name);
    for (let i = 0; i <= redelivery['redeliveryPolicy.maximumRedeliveries']; i++) {
      await xa.within(`${name}${i}`, async () => trial.take('receive', consumer));
      await decide(trial, xa, `${name}${i}`, endings[2 + (i % 2)]!);
    }
    const letter = await nextMessage(await plain.consumer('ActiveMQ.DLQ', `trial = '${name}'`));
    trial.note('the dead letter', await letter.getText());
    await xa.session.client.close();
    await noteRest(trial, plain, name);
  },

  'XA with a connection consumer': async (trial) => {
    const [{ name }, client, plain] = [trial, await connect(trial), await trial.session()];
    const server = await ServerSessions.open(client, name, endings.length);
    const relay = async (xa: XaSession, branch: string): Promise<void> =>
      xa.within(branch, async (session) => {
        for (const order of await server.run(await server.ready([xa]))) {
          trial.note('deliver', await trial.describe(order));
          await session.send(`${name}.out`, await order.getText());
        }
      });
    for (const i of endings.keys()) await plain.send(name, `order ${i}`);
    // The acknowledgements come in the opposite order of the deliveries.
    const all = [...server.sessions.entries()].reverse();
    for (const [i, xa] of all) await relay(xa, `${name}${i}`);
    for (const [i, xa] of all) await decide(trial, xa, `${name}${i}`, endings[i]!);
    for (const [i, xa] of all.slice(0, 2)) {
      await relay(xa, `${name}${i} again`);
      await decide(trial, xa, `${name}${i} again`, endings[i % 2]!);
    }
    await client.close();
    for (const queue of [name, `${name}.out`]) await noteRest(trial, plain, queue);
  },
};
