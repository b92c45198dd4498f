/** The kinds of work that JMS applications do, and what each records in the history. */
import { setTimeout as pause } from 'node:timers/promises';

import { JavaException } from '../../jms/java.ts';
import { outcomeOfCall } from '../../jms/jms-client.ts';
import { atomikosFormat, XaSession } from '../../jms/xa-session.ts';
import type { JavaConsumer, JavaDestination, JavaMessage } from '../../jms/jms-api.ts';
import type { JmsSession } from '../../jms/jms-client.ts';
import type { Source } from '../clients/consumer.ts';
import type { JmsApplication, JmsPlan } from './jms-application.ts';

type Work = JmsPlan['work'];

interface ReceivedMessage extends JavaMessage {
  getJMSRedelivered(): Promise<boolean>;
  getMessageId(): Promise<{ getBrokerSequenceId(): Promise<number> }>;
}

const receiveMs = 1000;
const batchMessages = 3;
/** An application that disturbs itself rolls back one in this many transactions. */
const rollbackEvery = 29;

/** The client gives this reason, without asking the broker, if the connection has broken during a commit. */
const inDoubt = /^Transaction completion in doubt due to failover/;
/** The reasons for which the client or the broker rolls a transaction back after a fail-over. */
const afterFailOver = /failover|fail-over|marked rollback only|no longer holds/;

/** `/queue/NAME` becomes `queue://NAME`. */
async function find(session: JmsSession, { destination }: Source): Promise<JavaDestination> {
  return session.destination(destination.replace(/^\/(\w+)\//, '$1://'));
}

/** Records a delivery, and resolves with the message's id. The order of messages is checked for each `consumer`. */
async function take(
  { history }: JmsApplication,
  message: JavaMessage,
  channel: string,
  consumer: string,
): Promise<string> {
  const [id, isMarked] = await Promise.all([message.getText(), (message as ReceivedMessage).getJMSRedelivered()]);
  history.add({ type: 'delivered', id, channel, consumer, isMarked, mayReturn: true });
  return id;
}

/** The application sends the message once. Only the client repeats it, so it must be stored once. */
async function sendOnce(app: JmsApplication, id: string, channel: string, send: () => Promise<unknown>): Promise<void> {
  app.history.add({ type: 'sent', id, channel, isUnique: true });
  await app.risk(send);
  app.history.add({ type: 'confirmed', id });
  app.noteStep();
}

/** The transactions of one session. */
class Transactions {
  readonly #app: JmsApplication;
  readonly #session: JmsSession;
  /** The ids of the received messages, by the broker's number of the delivery. */
  readonly #received = new Map<number, string>();
  #number = 0;
  #sends = 0;
  /** A commit in doubt can take effect after later ones, so the messages after it get a new producer's name. */
  #doubts = 0;

  constructor(app: JmsApplication, session: JmsSession) {
    [this.#app, this.#session] = [app, session];
  }

  /** Runs `fill` in a transaction. Every rollback counts as certain, except the one for a commit in doubt. */
  async run(fill: () => Promise<void>): Promise<void> {
    const [app, { jms }, transaction] = [this.#app, this.#session, this.#current];
    let isCommitting = false;
    try {
      await fill();
      if (app.disturbsItself && (this.#number + 1) % rollbackEvery === 0) return await jms.rollback();
      isCommitting = true;
      app.history.add({ type: 'committing', transaction });
      await app.risk(async () => jms.commit());
      app.history.add({ type: 'committed', transaction });
      app.noteStep();
    } catch (error) {
      if (!(error instanceof JavaException)) throw error;
      if (!isCommitting) await jms.rollback();
      if (inDoubt.test(error.message)) this.#doubts++;
      else app.history.add({ type: 'aborted', transaction });
      if (!afterFailOver.test(error.message)) throw error;
    } finally {
      this.#number++;
    }
  }

  /** Runs an XA branch with two phases, so no outcome is in doubt. It is finished over the session of its last part. */
  async runBranch(parts: readonly (readonly [xa: XaSession, fill: () => Promise<void>])[]): Promise<void> {
    const [app, transaction, [xa]] = [this.#app, this.#current, parts.at(-1)!];
    const ask = async (call: 'prepare' | 'commit' | 'rollback', ...expected: readonly string[]): Promise<string> => {
      let answer = '';
      await app.risk(async () => (answer = await xa[call](transaction)));
      if (!expected.includes(answer)) app.noteWrongAnswer(`${answer} for ${call} of ${transaction}`);
      return answer;
    };
    const outcomes: string[] = [];
    for (const [part, fill] of parts) {
      await part.start(transaction, outcomes.length === 0 ? 'none' : 'join');
      outcomes.push(await outcomeOfCall(fill()), await outcomeOfCall(part.end(transaction)));
    }
    const failures = outcomes.filter((outcome) => outcome !== 'ok');
    for (const reason of failures.filter((failure) => !afterFailOver.test(failure))) app.noteWrongAnswer(reason);
    const vote = failures.length > 0 ? 'XA_RB' : await ask('prepare', 'XA_OK', 'XA_RDONLY', 'XA_RB');
    this.#number++;
    if (vote === 'XA_RDONLY') return;
    if (vote !== 'XA_OK' || (app.disturbsItself && this.#number % rollbackEvery === 0)) {
      await ask('rollback', 'XA_OK', ...(vote === 'XA_OK' ? [] : ['XAER_NOTA']));
      return app.history.add({ type: 'aborted', transaction });
    }
    app.history.add({ type: 'committing', transaction });
    if ((await ask('commit', 'XA_OK')) !== 'XA_OK') return;
    app.history.add({ type: 'committed', transaction });
    app.noteStep();
  }

  async send(to: JavaDestination, channel: string): Promise<void> {
    const id = `${this.#app.name}.${this.#doubts}.${channel}-${this.#sends++}`;
    this.#app.history.add({ type: 'sent', id, channel, transaction: this.#current });
    await this.#session.send(to, id);
  }

  /**
   * After a rollback, the client hands its copies of the messages to the application again, even if another consumer
   * has settled them meanwhile. Those are no deliveries of the broker, which must then refuse the commit.
   */
  async receive(message: JavaMessage, channel: string): Promise<void> {
    const transaction = this.#current;
    const sequence = await (await (message as ReceivedMessage).getMessageId()).getBrokerSequenceId();
    const id = this.#received.get(sequence) ?? (await take(this.#app, message, channel, transaction));
    this.#received.set(sequence, id);
    this.#app.history.add({ type: 'acknowledged', id, consumer: transaction, transaction });
  }

  /** The name of the open transaction in the history. */
  get #current(): string {
    return `${this.#app.name}.${this.#number}`;
  }
}

/** Sends persistent messages, and waits for each. */
export function sendSingly(target: Source, paceMs: number): Work {
  return async (app, client) => {
    const session = await client.session();
    const to = await find(session, target);
    await app.produce(paceMs, async (number) => {
      const id = `${app.name}-${number}`;
      await sendOnce(app, id, target.channel, async () => session.send(to, id));
    });
  };
}

/** Sends several messages in each transaction. */
export function sendBatches(target: Source, paceMs: number): Work {
  return async (app, client) => {
    const session = await client.session('transacted');
    const [to, transactions] = [await find(session, target), new Transactions(app, session)];
    await app.produce(paceMs, async () =>
      transactions.run(async () => {
        for (let i = 0; i < batchMessages; i++) await transactions.send(to, target.channel);
      }),
    );
  };
}

/** Receives a few messages in each transaction, works on each for `workMs`, and sends a result to every output. */
export function relay(input: Source, outputs: readonly Source[], workMs = 0): Work {
  return async (app, client) => {
    const session = await client.session('transacted');
    const consumer = await session.consumer(await find(session, input));
    const to = await Promise.all(outputs.map(async (output) => find(session, output)));
    const transactions = new Transactions(app, session);
    await app.consume(async () => {
      let message = await consumer.receive(receiveMs);
      if (message === null) return;
      await transactions.run(async () => {
        for (let count = 1; message !== null; count++) {
          await transactions.receive(message, input.channel);
          if (workMs > 0) await pause(workMs);
          for (const [i, { channel }] of outputs.entries()) await transactions.send(to[i]!, channel);
          message = count < batchMessages ? await consumer.receiveNoWait() : null;
        }
      });
    });
  };
}

/**
 * Like `relay`, with one message in each XA branch. The application is its own transaction manager. `joins`: it sends
 * over a second connection, which joins the branch as with Atomikos.
 */
export function relayWithXa(input: Source, outputs: readonly Source[], joins: boolean): Work {
  return async (app, client) => {
    const receiver = await XaSession.open(client);
    const sender = joins ? await XaSession.open(await app.connect()) : receiver;
    if (joins) for (const xa of [receiver, sender]) xa.format = atomikosFormat;
    const consumer = await receiver.session.consumer(await find(receiver.session, input));
    const to = await Promise.all(outputs.map(async (output) => find(sender.session, output)));
    const transactions = new Transactions(app, sender.session);
    await app.consume(async () => {
      let message: JavaMessage | null = null;
      const receive = async (): Promise<void> => {
        message = await consumer.receive(receiveMs);
        if (message !== null) await transactions.receive(message, input.channel);
      };
      const send = async (): Promise<void> => {
        if (message !== null)
          for (const [i, { channel }] of outputs.entries()) await transactions.send(to[i]!, channel);
      };
      await transactions.runBranch(
        joins
          ? [
              [receiver, receive],
              [sender, send],
            ]
          : [[receiver, async () => receive().then(send)]],
      );
    });
  };
}

/** The client acknowledges each message when the listener returns. */
async function listenTo(app: JmsApplication, consumer: JavaConsumer, channel: string): Promise<void> {
  let earlier = Promise.resolve();
  const record = async (message: JavaMessage): Promise<void> => {
    const id = await take(app, message, channel, app.name);
    await app.risk(async () => app.history.add({ type: 'acknowledged', id, consumer: app.name }));
  };
  await consumer.setMessageListener((message) => {
    earlier = earlier.then(async () => record(message)).catch((error: unknown) => app.fail(error));
    app.noteStep();
  });
}

export function listen(source: Source): Work {
  return async (app, client) => {
    const session = await client.session();
    await listenTo(app, await session.consumer(await find(session, source)), source.channel);
    app.isReady = true;
  };
}

/** Receives messages, and acknowledges each after `process`. The client does not wait for an answer to that. */
async function receiveEach(
  app: JmsApplication,
  consumer: JavaConsumer,
  channel: string,
  process: (message: JavaMessage) => Promise<void> | void,
): Promise<void> {
  await app.consume(async () => {
    const message = await consumer.receive(receiveMs);
    if (message === null) return;
    const id = await take(app, message, channel, app.name);
    await process(message);
    app.history.add({ type: 'acknowledged', id, consumer: app.name });
    await app.risk(async () => message.acknowledge());
  });
}

export function subscribeDurably(topic: Source): Work {
  return async (app, client) => {
    const session = await client.session('client');
    const subscriber = await session.durable(await find(session, topic), app.name);
    await receiveEach(app, subscriber, topic.channel, () => app.noteStep());
  };
}

/** Sends requests, and listens for their replies on a temporary queue. Every confirmed reply must arrive there. */
export function request(target: Source, replyChannel: string, paceMs: number): Work {
  return async (app, client) => {
    const [session, listening] = [await client.session(), await client.session()];
    const [to, replyTo] = [await find(session, target), await session.jms.createTemporaryQueue()];
    await listenTo(app, await listening.consumer(replyTo), replyChannel);
    await app.produce(paceMs, async (number) => {
      const id = `${app.name}-${number}`;
      await sendOnce(app, id, target.channel, async () => session.send(to, id, { replyTo }));
    });
  };
}

export function respond(source: Source, replyChannel: string): Work {
  return async (app, client) => {
    const session = await client.session('client');
    let replies = 0;
    await receiveEach(app, await session.consumer(await find(session, source)), source.channel, async (message) => {
      const [id, to] = [`${app.name}-${replies++}`, await message.getJMSReplyTo()];
      // A request whose reply is refused is acknowledged too, because the next acknowledgement would cover it anyway.
      await sendOnce(app, id, replyChannel, async () => session.send(to, id)).catch((error: unknown) =>
        app.noteRefusal(error),
      );
    });
  };
}
