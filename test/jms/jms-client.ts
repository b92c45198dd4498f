/** Shortens the JMS calls that most tests need. */
import { patience, until } from '../harness/until.ts';
import { JavaException } from './java.ts';
import { sessionModes } from './jms-api.ts';
import type { Java, JavaValue } from './java.ts';
import type {
  JavaConnection,
  JavaConsumer,
  JavaDestination,
  JavaMessage,
  JavaProducer,
  JavaSession,
  MessageDescription,
  SessionMode,
} from './jms-api.ts';

/** This limit only turns a hang into a failure. */
const receiveMsMax = 120_000 * patience;

/** A name such as `orders`, `queue://orders` or `topic://news`, or the destination itself. */
export type Place = string | JavaDestination;

export interface JmsConnectOptions {
  /** The `jms.` options of the URI, without that prefix. */
  readonly options?: Readonly<Record<string, string | number | boolean>>;
  readonly clientId?: string;
  readonly login?: readonly [user: string, password: string];
  /** Each session of such a connection has an `XAResource`. */
  readonly isXa?: boolean;
}

export interface JmsSendOptions {
  readonly properties?: Readonly<Record<string, JavaValue>>;
  readonly isPersistent?: boolean;
  readonly priority?: number;
  readonly ttlMs?: number;
  readonly replyTo?: Place;
}

interface ConnectionFactory {
  createConnection(user: string | null, password: string | null): Promise<JavaConnection>;
}

/** One started connection. */
export class JmsClient {
  readonly java: Java;
  readonly connection: JavaConnection;
  /** What its ExceptionListener has got. */
  readonly heard: JavaException[] = [];
  /** Is called with each message that a `JmsSession` of this client has sent. */
  onSent: (message: JavaMessage) => Promise<void> = async () => {};

  private constructor(java: Java, connection: JavaConnection) {
    this.java = java;
    this.connection = connection;
  }

  static async connect(java: Java, uri: string, wishes: JmsConnectOptions = {}): Promise<JmsClient> {
    const { options = {}, clientId, login = [null, null], isXa = false } = wishes;
    const factoryName = `org.apache.activemq.ActiveMQ${isXa ? 'XA' : ''}ConnectionFactory`;
    const query = Object.entries(options).map(([name, value]) => `jms.${name}=${String(value)}`);
    const factory = await java
      .classNamed<{ 'new'(uri: string): Promise<ConnectionFactory> }>(factoryName)
      .new(query.length === 0 ? uri : `${uri}${uri.includes('?') ? '&' : '?'}${query.join('&')}`);
    const client = new JmsClient(java, await factory.createConnection(login[0], login[1]));
    try {
      if (clientId !== undefined) await client.connection.setClientID(clientId);
      await client.connection.setExceptionListener((exception) => client.heard.push(exception));
      await client.connection.start();
    } catch (error) {
      await outcomeOfCall(client.close());
      throw error;
    }
    return client;
  }

  async session(mode: SessionMode = 'auto'): Promise<JmsSession> {
    const session = await this.connection.createSession(mode === 'transacted', sessionModes[mode]);
    return new JmsSession(this, session, await session.createProducer(null));
  }

  /** Whether it is connected to the port of that URI at present. */
  async isAt(uri: string): Promise<boolean> {
    const address = await (await this.connection.getTransport()).getRemoteAddress();
    return address?.endsWith(`:${new URL(uri).port}`) === true;
  }

  async close(): Promise<void> {
    await this.connection.close();
  }
}

/** A session with a producer for all destinations. */
export class JmsSession {
  readonly client: JmsClient;
  readonly jms: JavaSession;
  readonly producer: JavaProducer;

  constructor(client: JmsClient, jms: JavaSession, producer: JavaProducer) {
    this.client = client;
    this.jms = jms;
    this.producer = producer;
  }

  async destination(place: Place): Promise<JavaDestination> {
    if (typeof place !== 'string') return place;
    type Destinations = { createDestination(name: string, defaultKind: JavaValue): Promise<JavaDestination> };
    const destinations = this.client.java.classNamed<Destinations>('org.apache.activemq.command.ActiveMQDestination');
    return destinations.createDestination(place, { type: 'byte', value: '1' });
  }

  /** A text becomes a text message. Resolves with the message, which then has its id. */
  async send(to: Place, content: string | JavaMessage, options: JmsSendOptions = {}): Promise<JavaMessage> {
    const { properties = {}, isPersistent = true, priority = 4, ttlMs = 0, replyTo } = options;
    const message = typeof content === 'string' ? await this.jms.createTextMessage(content) : content;
    for (const [name, value] of Object.entries(properties)) await message.setObjectProperty(name, value);
    if (replyTo !== undefined) await message.setJMSReplyTo(await this.destination(replyTo));
    await this.producer.send(await this.destination(to), message, isPersistent ? 2 : 1, priority, ttlMs);
    await this.client.onSent(message);
    return message;
  }

  async consumer(from: Place, selector: string | null = null, noLocal = false): Promise<JavaConsumer> {
    return this.jms.createConsumer(await this.destination(from), selector, noLocal);
  }

  async durable(topic: Place, name: string, selector: string | null = null, noLocal = false): Promise<JavaConsumer> {
    return this.jms.createDurableSubscriber(await this.destination(topic), name, selector, noLocal);
  }

  async browse(queue: Place, selector: string | null = null): Promise<readonly JavaMessage[]> {
    const browser = await this.jms.createBrowser(await this.destination(queue), selector);
    const enumeration = await browser.getEnumeration();
    const messages: JavaMessage[] = [];
    while (await enumeration.hasMoreElements()) messages.push(await enumeration.nextElement());
    await browser.close();
    return messages;
  }
}

export async function describeMessage(java: Java, message: JavaMessage): Promise<MessageDescription> {
  type Descriptions = { describe(message: JavaMessage): Promise<MessageDescription> };
  return java.classNamed<Descriptions>('lockstep.jms.Descriptions').describe(message);
}

export async function nextMessage(consumer: JavaConsumer): Promise<JavaMessage> {
  const message = await consumer.receive(receiveMsMax);
  if (message === null) throw new Error(`no message has come in ${receiveMsMax} ms`);
  return message;
}

export async function nextText(consumer: JavaConsumer): Promise<string> {
  return (await nextMessage(consumer)).getText();
}

/** Resolves with the texts of the messages that come before the one with this text. */
export async function textsBefore(last: string, consumer: JavaConsumer): Promise<readonly string[]> {
  const texts: string[] = [];
  for (let text = await nextText(consumer); text !== last; text = await nextText(consumer)) texts.push(text);
  return texts;
}

export async function untilExpired(message: JavaMessage): Promise<void> {
  const expiresAtMs = await message.getJMSExpiration();
  await until('the message to expire', () => Date.now() > expiresAtMs + 1);
}

/** Resolves with `ok`, or with the class and the text of the Java exception. */
export async function outcomeOfCall(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'ok';
  } catch (error) {
    if (!(error instanceof JavaException)) throw error;
    return String(error);
  }
}
