/** Acknowledgements, transactions and redelivery. */
import { nextMessage } from '../jms-client.ts';
import type { JavaConsumer, JavaMessage, SessionMode } from '../jms-api.ts';
import type { JmsConnectOptions, JmsSession } from '../jms-client.ts';
import type { JmsSequence, JmsTrial } from './trial.ts';

type Options = NonNullable<JmsConnectOptions['options']>;

const atOnce = { 'redeliveryPolicy.initialRedeliveryDelay': 0, 'redeliveryPolicy.redeliveryDelay': 0 };

/** The only consumer of a queue, which receives, settles and starts again at random. */
class RandomWorker {
  readonly #trial: JmsTrial;
  readonly #mode: SessionMode;
  readonly #options: Options;
  #session!: JmsSession;
  #consumer!: JavaConsumer;
  #unsettled: JavaMessage[] = [];
  #prefetch = 0;
  #isLastAcknowledged = false;
  /** The texts that this consumer has received. */
  #received: string[] = [];
  /** Those that it has not received again since an undo. */
  #undone = new Set<string>();
  /** The texts that a closed consumer had seen, and that ActiveMQ does not mark as redelivered. */
  readonly #abandoned = new Set<string>();

  constructor(trial: JmsTrial, mode: SessionMode, options: Options) {
    this.#trial = trial;
    this.#mode = mode;
    this.#options = { ...atOnce, 'redeliveryPolicy.maximumRedeliveries': -1, ...options };
  }

  async connect(): Promise<void> {
    this.#prefetch = this.#trial.random.pick([0, 1, 3, 1000, 1000]);
    const options = { 'prefetchPolicy.queuePrefetch': this.#prefetch, ...this.#options };
    this.#trial.note(`connect with prefetch ${this.#prefetch}`);
    await this.#consume(await this.#trial.session(this.#mode, { options }));
  }

  async #consume(session: JmsSession): Promise<void> {
    this.#session = session;
    this.#consumer = await session.consumer(this.#trial.name);
    for (const text of this.#isLastAcknowledged ? this.#received : this.#undone) this.#abandoned.add(text);
    [this.#unsettled, this.#received, this.#undone] = [[], [], new Set()];
  }

  async receive(): Promise<JavaMessage> {
    const message = await nextMessage(this.#consumer);
    const text = await message.getText();
    const step = this.#abandoned.has(text) ? 'receive what a closed consumer has seen' : 'receive';
    this.#trial.note(step, await this.#trial.describe(message));
    this.#received.push(text);
    this.#isLastAcknowledged = false;
    this.#undone.delete(text);
    this.#unsettled.push(message);
    if (this.#mode === 'transacted') await this.#session.send(`${this.#trial.name}.results`, text);
    return message;
  }

  async settle(): Promise<void> {
    const { random } = this.#trial;
    this.#trial.note('settle');
    if (this.#mode === 'transacted') await this.#session.jms.commit();
    else if (this.#unsettled.length > 0) {
      const [message] = this.#unsettled.splice(random.below(this.#unsettled.length), 1);
      await message!.acknowledge();
      this.#isLastAcknowledged ||= (await message!.getText()) === this.#received.at(-1);
    }
  }

  async undo(): Promise<void> {
    // With a small prefetch, ActiveMQ itself can stop delivering after an undo.
    if (this.#prefetch === 1 || this.#prefetch === 3) return this.settle();
    // The client's timer decides what `recover` does to optimised acknowledgements.
    if ('optimizeAcknowledge' in this.#options) return;
    this.#trial.note('undo');
    for (const text of this.#received) this.#undone.add(text);
    await (this.#mode === 'transacted' ? this.#session.jms.rollback() : this.#session.jms.recover());
    this.#unsettled = [];
  }

  async close(what: 'consumer' | 'session' | 'connection'): Promise<void> {
    // The client keeps a closed consumer until its transaction ends.
    if (what === 'consumer' && this.#mode === 'transacted') await this.undo();
    this.#trial.note(`close the ${what}`);
    const { client, jms } = this.#session;
    await { consumer: this.#consumer, session: jms, connection: client }[what].close();
    if (what === 'connection') await this.connect();
    else await this.#consume(what === 'session' ? await client.session(this.#mode) : this.#session);
  }
}

function working(mode: SessionMode, options: Options = {}): JmsSequence {
  return async (trial) => {
    const { random, name } = trial;
    const sender = await trial.session();
    const worker = new RandomWorker(trial, mode, options);
    await worker.connect();
    // Redelivered messages only add to the difference, so a receive never waits in vain.
    let [sent, received] = [0, 0];
    for (let i = 0; i < 40; i++) {
      const step = random.below(10);
      if (step === 0) await worker.close(random.pick(['consumer', 'session', 'connection']));
      else if (step === 1) await worker.undo();
      else if (step <= 3) await worker.settle();
      else {
        if (sent === received)
          for (let more = 1 + random.below(6); more > 0; more--) await sender.send(name, `m${++sent}`);
        await worker.receive();
        received++;
      }
    }
    await worker.close('connection');
    await sender.send(`${name},${name}.results`, 'last');
    while ((await (await worker.receive()).getText()) !== 'last');
    await trial.takeUntil('a committed result', await sender.consumer(`${name}.results`));
  };
}

/** A subscriber gets again what it rolls back, and a durable one also what it leaves unacknowledged. */
function subscribing(isDurable: boolean): JmsSequence {
  return async (trial) => {
    const { random, name } = trial;
    const mode = random.pick(['client', 'transacted'] as const);
    const options = { ...atOnce, 'prefetchPolicy.all': random.pick([0, 100]) };
    const session = await trial.session(mode, { options, clientId: name });
    const topic = `topic://${name}`;
    const consumer = await (isDurable ? session.durable(topic, 'durable') : session.consumer(topic));
    const sender = await trial.session();
    for (let round = 0; round < 5; round++) {
      await sender.send(topic, `m${round}`);
      await sender.send(topic, `last ${round}`);
      const [first] = await trial.takeUntil(mode, consumer, `last ${round}`);
      if (round === 4) break;
      if (random.chance(0.5)) await (mode === 'client' ? first!.acknowledge() : session.jms.commit());
      else await (mode === 'client' ? session.jms.recover() : session.jms.rollback());
    }
    if (!isDurable) return;
    await session.client.close();
    await sender.send(topic, 'last');
    const next = await trial.session('auto', { clientId: name });
    await trial.takeUntil('at the next connection', await next.durable(topic, 'durable'));
  };
}

/** As Spring does, the application may take a new consumer after each rollback. */
async function giveUp(trial: JmsTrial, closesConsumers: boolean): Promise<void> {
  const { random, name } = trial;
  const redeliveries = random.below(4);
  const options = { ...atOnce, 'redeliveryPolicy.maximumRedeliveries': redeliveries };
  const session = await trial.session('transacted', { options });
  for (const text of ['poison', 'last']) await session.send(name, text, { properties: { trial: name, size: 7 } });
  await session.jms.commit();
  let consumer = await session.consumer(name);
  while ((await (await trial.take('a delivery', consumer)).getText()) !== 'last') {
    await session.jms.rollback();
    if (!closesConsumers) continue;
    await consumer.close();
    consumer = await session.consumer(name);
  }
  await session.jms.commit();
  await trial.take('a rejected dead letter', await session.consumer('ActiveMQ.DLQ', `trial = '${name}'`));
  await session.jms.commit();
}

async function rejectNonPersistent(trial: JmsTrial): Promise<void> {
  const { name } = trial;
  const session = await trial.session('transacted', { options: { 'redeliveryPolicy.maximumRedeliveries': 0 } });
  const consumer = await session.consumer(name);
  for (const isPersistent of [false, true]) {
    await session.send(name, isPersistent ? 'last' : 'text', { isPersistent, properties: { trial: name } });
    await session.jms.commit();
    await trial.take('a delivery', consumer);
    await session.jms.rollback();
  }
  const deadLetters = await (await trial.session()).consumer('ActiveMQ.DLQ', `trial = '${name}'`);
  await trial.takeUntil('a rejected dead letter', deadLetters);
}

async function pull(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const session = await trial.session('auto', { options: { 'prefetchPolicy.all': 0 } });
  const consumers = [await session.consumer(name), await session.consumer(name)];
  for (let round = 0; round < 4; round++) {
    const count = 1 + random.below(4);
    trial.note('a pull at an empty queue', (await random.pick(consumers).receiveNoWait()) === null);
    trial.note('a pull with a time limit', (await random.pick(consumers).receive(1)) === null);
    for (let i = 0; i < count; i++) await session.send(name, `m${round}.${i}`);
    for (let i = 0; i < count; i++) await trial.take('a pull', random.pick(consumers));
  }
  const waiting = nextMessage(consumers[0]!);
  await (await trial.session()).send(name, 'awaited');
  trial.note('a pull that waits', await trial.describe(await waiting));
}

async function transact(trial: JmsTrial): Promise<void> {
  const { random, name } = trial;
  const client = await trial.connect();
  const sessions = [await client.session('transacted'), await client.session('transacted')];
  const observer = await trial.session();
  const places = [`queue://${name}`, `topic://${name}`];
  const consumers = [await observer.consumer(places[0]!), await observer.consumer(places[1]!)];
  for (let i = 0; i < 30; i++) {
    const session = random.pick(sessions);
    if (random.chance(0.7)) await session.send(random.pick(places), `m${i}`);
    else await (random.chance(0.6) ? session.jms.commit() : session.jms.rollback());
  }
  await client.close();
  await observer.send(places.join(','), 'last');
  for (const consumer of consumers) await trial.takeUntil('committed', consumer);
}

export const sessionSequences: Readonly<Record<string, JmsSequence>> = {
  AUTO_ACKNOWLEDGE: working('auto'),
  DUPS_OK_ACKNOWLEDGE: working('dupsOk'),
  CLIENT_ACKNOWLEDGE: working('client'),
  'individual acknowledgement': working('individual'),
  'optimised acknowledgement': working('auto', { optimizeAcknowledge: true }),
  'transacted consumers': working('transacted'),
  'subscribers that roll back': subscribing(false),
  'durable subscribers that roll back': subscribing(true),
  'transacted producers': transact,
  'prefetch 0': pull,
  'rejected non-persistent messages': rejectNonPersistent,
  'the redelivery policy': async (trial) => giveUp(trial, false),
  'the redelivery policy across consumers': async (trial) => giveUp(trial, true),
};
