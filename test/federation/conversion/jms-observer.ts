// oxlint-disable-next-line import/no-nodejs-modules -- waits for messages to expire
import { setTimeout as pause } from 'node:timers/promises';

import { toActiveMqName } from '@lockstep/kernel';

import { until } from '../../harness/until.ts';
import type { Java } from '../../jms/java.ts';
import type { JavaConsumer, JavaMessage, SessionMode } from '../../jms/jms-api.ts';
import { JmsClient, nextMessage, outcomeOfCall } from '../../jms/jms-client.ts';
import type { JmsConnectOptions, JmsSession } from '../../jms/jms-client.ts';
import { deliveriesMax, lostConnections } from './observe.ts';
import { passcodeOf } from './scenario.ts';
import type { Call, Consumer, Headers, Observer, Probe, Traffic } from './scenario.ts';

/** The client gives a message up at its second rollback, and does not wait between the two. */
const briefRedelivery = {
  'redeliveryPolicy.maximumRedeliveries': 1,
  'redeliveryPolicy.initialRedeliveryDelay': 0,
  'redeliveryPolicy.redeliveryDelay': 0,
};

/** Makes the JMS calls that correspond to the frames of a scenario. */
export class JmsObserver implements Observer {
  readonly accepted: boolean[] = [];
  readonly deliveries: Map<string, number[]> = new Map();
  lastDeliveryMs: number = performance.now();
  lastError = '';
  readonly #java: Java;
  readonly #uri: string;
  readonly #clients: JmsClient[] = [];
  readonly #loops: Promise<unknown>[] = [];

  constructor(java: Java, port: number) {
    this.#java = java;
    this.#uri = `tcp://127.0.0.1:${port}`;
  }

  async accepts(probe: Probe): Promise<boolean> {
    this.lastError = await outcomeOfCall(this.#try(probe));
    await this.close();
    return this.lastError === 'ok';
  }

  async run({ user, subscribers, sends, expiryMs, consumers }: Traffic): Promise<void> {
    for (const subscriber of subscribers) await this.#consume(user, subscriber);
    const producer = await this.#open(user, 'auto', { options: { alwaysSyncSend: true } });
    for (const [index, headers] of sends.entries())
      this.accepted.push((await outcomeOfCall(send(producer, headers, String(index)))) === 'ok');
    await pause(2 * expiryMs);
    for (const consumer of consumers) await this.#consume(user, consumer);
    this.lastDeliveryMs = performance.now();
  }

  /** The dead letters of `lostQueue` must go to `DLQ.NAME`. */
  async countLostDeliveries({ user, lostQueue }: Traffic): Promise<number> {
    const watcher = await this.#open(user);
    await send(watcher, { destination: lostQueue, persistent: 'true' }, 'lost');
    const deadLetters = await watcher.consumer(toActiveMqName(lostQueue).replace('//', '//DLQ.'));
    for (let count = 0; count < lostConnections; count++) {
      // Only a transacted session gives a message up by the count with which it arrives.
      const session = await this.#open(user, 'transacted');
      const consumer = await session.consumer(toActiveMqName(lostQueue));
      let isDead = false;
      await until('the message or its dead letter', async () => {
        isDead = (await deadLetters.receiveNoWait()) !== null;
        return isDead || (await consumer.receiveNoWait()) !== null;
      });
      if (isDead) return count;
      await (await session.client.connection.getTransport()).stop();
    }
    return lostConnections;
  }

  /** Resolves with the senders that the request and its reply name, or with the refusal of the reply. */
  async call({ queue, requester, responder }: Call): Promise<readonly (string | null)[]> {
    const properties = { JMSXUserID: 'root' };
    const senderOf = (message: JavaMessage): Promise<string | null> => message.getStringProperty('JMSXUserID');
    const [asking, answering] = [await this.#open(requester), await this.#open(responder)];
    const replyTo = await asking.jms.createTemporaryQueue();
    const replies = await asking.consumer(replyTo);
    await asking.send(toActiveMqName(queue), 'request', { properties, replyTo });
    const request = await nextMessage(await answering.consumer(toActiveMqName(queue)));
    const address = await request.getJMSReplyTo();
    // ActiveMQ announces a temporary queue to other clients a little later.
    const outcome = await until('the client to hear of the queue', async () => {
      const answer = await outcomeOfCall(answering.send(address, 'reply', { properties }));
      return !answer.startsWith('InvalidDestinationException') && answer;
    });
    const senders = [await senderOf(request), outcome === 'ok' ? await senderOf(await nextMessage(replies)) : outcome];
    await this.close();
    return senders;
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => outcomeOfCall(client.close())));
    await Promise.all(this.#loops.splice(0));
  }

  async #open(
    user: string | null,
    mode: SessionMode = 'auto',
    wishes: JmsConnectOptions & { readonly passcode?: string | undefined } = {},
  ): Promise<JmsSession> {
    const login = user === null ? {} : { login: [user, wishes.passcode ?? passcodeOf(user)] as const };
    const client = await JmsClient.connect(this.#java, this.#uri, { ...wishes, ...login });
    this.#clients.push(client);
    return client.session(mode);
  }

  async #try({ user, passcode, frame }: Probe): Promise<void> {
    const clientId = frame?.headers['activemq.subscriptionName'];
    const session = await this.#open(user, 'auto', { passcode, ...(clientId && { clientId }) });
    if (frame === undefined) return;
    const { command, headers } = frame;
    if (command === 'SEND') await send(session, { persistent: 'true', ...headers }, '');
    else if ('browser' in headers) await session.browse(toActiveMqName(headers.destination));
    else await subscribe(session, headers);
  }

  /** A consumer that does not acknowledge rolls back, until its redelivery policy gives the message up. */
  async #consume(user: string, { place, headers, answer }: Consumer): Promise<void> {
    const session = await this.#open(user, 'transacted', { options: briefRedelivery, clientId: place });
    const consumer = await subscribe(session, headers);
    const counts: number[] = [];
    this.deliveries.set(place, counts);
    const loop = async (): Promise<void> => {
      for (let message = await consumer.receive(0); message !== null; message = await consumer.receive(0)) {
        const index = Number(await message.getText());
        counts[index] = (counts[index] ?? 0) + 1;
        this.lastDeliveryMs = performance.now();
        await (answer === 'ack' || counts[index] >= deliveriesMax ? session.jms.commit() : session.jms.rollback());
      }
    };
    this.#loops.push(outcomeOfCall(loop()));
  }
}

async function send(session: JmsSession, headers: Headers, text: string): Promise<void> {
  const { destination, persistent, ttl = '0', ...properties } = headers;
  const options = { properties, isPersistent: persistent === 'true', ttlMs: Number(ttl) };
  await session.send(toActiveMqName(destination!), text, options);
}

async function subscribe(session: JmsSession, headers: Headers): Promise<JavaConsumer> {
  const [from, name] = [toActiveMqName(headers['destination']!), headers['activemq.subscriptionName']];
  return name === undefined ? session.consumer(from) : session.durable(from, name);
}
