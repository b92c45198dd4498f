import { SimRandom } from '@lockstep/testkit';

import { describeMessage, JmsClient, nextMessage, outcomeOfCall } from '../jms-client.ts';
import { failoverUriOf } from '../jms-cluster.ts';
import type { Java } from '../java.ts';
import type { JavaConsumer, JavaMessage, MessageDescription, SessionMode } from '../jms-api.ts';
import type { JmsConnectOptions, JmsSession } from '../jms-client.ts';

/** One thing that the application has seen. It has nothing that differs from run to run, such as an id or a time. */
export interface Observation {
  readonly step: string;
  readonly seen: unknown;
}

/** JMS calls whose results depend only on the seed and on the broker's rules, however slow the machine is. */
export type JmsSequence = (trial: JmsTrial) => Promise<void>;

/** The properties of a dead letter that can end with a time. */
const timedProperties = new Set(['originalExpiration', 'dlqDeliveryFailureCause']);

let trials = 0;

/** One run of a sequence against one broker. */
export class JmsTrial {
  readonly random: SimRandom;
  /** A name that no other trial uses. The names of destinations and clients begin with it. */
  readonly name: string = `trial${process.pid}x${++trials}x`;
  readonly #java: Java;
  readonly #uri: string;
  readonly #clients: JmsClient[] = [];
  readonly #observations: Observation[] = [];
  /** The messages that it has sent, by their JMSMessageID. */
  readonly #sent = new Map<string, { readonly number: number; readonly timestamp: number }>();

  private constructor(java: Java, uri: string, seed: string) {
    this.random = new SimRandom(seed);
    this.#java = java;
    this.#uri = uri;
  }

  /** Rejects if a call fails that the sequence expects to succeed. */
  static async run(java: Java, uri: string, seed: string, sequence: JmsSequence): Promise<readonly Observation[]> {
    const trial = new JmsTrial(java, uri, seed);
    try {
      await sequence(trial);
    } catch (error) {
      const last = JSON.stringify(trial.#observations.slice(-8).map(({ step }) => step));
      throw new Error(`${String(error)}, at ${uri}, after ${last}`, { cause: error });
    } finally {
      for (const client of trial.#clients) await outcomeOfCall(client.close());
    }
    const heard = trial.#clients.flatMap((client) => client.heard.map(({ name }) => name));
    trial.note('the ExceptionListeners', heard);
    return trial.#observations;
  }

  async connect(options: JmsConnectOptions = {}, hasFailover: boolean = this.random.chance(0.5)): Promise<JmsClient> {
    // With `failover:`, the client looks for duplicates, and the broker for repeated sends.
    const uri = hasFailover ? failoverUriOf([this.#uri]) : this.#uri;
    const client = await JmsClient.connect(this.#java, uri, options);
    client.onSent = async (message) => {
      const [id, timestamp] = await Promise.all([message.getJMSMessageID(), message.getJMSTimestamp()]);
      this.#sent.set(id, { number: this.#sent.size + 1, timestamp });
    };
    this.#clients.push(client);
    return client;
  }

  /** A session on a connection of its own. */
  async session(mode: SessionMode = 'auto', options: JmsConnectOptions = {}): Promise<JmsSession> {
    return (await this.connect(options)).session(mode);
  }

  note(step: string, seen: unknown = null): void {
    const stable = JSON.stringify({ step, seen }).replaceAll(this.name, 'TRIAL');
    this.#observations.push(JSON.parse(stable) as Observation);
  }

  /** Notes whether the call succeeds, or the class of its exception. */
  async attempt(step: string, call: Promise<unknown>): Promise<void> {
    this.note(step, (await outcomeOfCall(call)).split(':')[0]);
  }

  /** Notes the next message, which must be due. */
  async take(step: string, consumer: JavaConsumer): Promise<JavaMessage> {
    const message = await nextMessage(consumer);
    this.note(step, await this.describe(message));
    return message;
  }

  /** Notes the messages up to the one with the text `last`, and resolves with them. */
  async takeUntil(step: string, consumer: JavaConsumer, last = 'last'): Promise<readonly JavaMessage[]> {
    const messages = [await this.take(step, consumer)];
    while ((await messages.at(-1)!.getText()) !== last) messages.push(await this.take(step, consumer));
    return messages;
  }

  async describeNext(consumer: JavaConsumer): Promise<MessageDescription> {
    return this.describe(await nextMessage(consumer));
  }

  /** Ids and times are replaced by their relation to the message that was sent. */
  async describe(message: JavaMessage): Promise<MessageDescription> {
    const { headers, properties, ...rest } = await describeMessage(this.#java, message);
    const sent = this.#sent.get(headers['JMSMessageID']!);
    const timestamp = Number(headers['JMSTimestamp']);
    const relative = (time: string): string => (time === '0' ? time : `JMSTimestamp + ${Number(time) - timestamp}`);
    const stable = (name: string, value: unknown): unknown => {
      if (name === 'scheduledJobId') return 'an id';
      return timedProperties.has(name) ? String(value).replace(/\d{13}$/, relative) : value;
    };
    return {
      ...rest,
      headers: {
        ...headers,
        JMSMessageID: sent === undefined ? 'of no sent message' : `of message ${sent.number}`,
        JMSTimestamp: timestamp === sent?.timestamp ? 'as sent' : 'not as sent',
        JMSExpiration: relative(headers['JMSExpiration']!),
        JMSDestination: withoutConnectionId(headers['JMSDestination']!),
        JMSReplyTo: withoutConnectionId(headers['JMSReplyTo']!),
      },
      properties: Object.fromEntries(Object.entries(properties).map(([name, value]) => [name, stable(name, value)])),
    };
  }
}

/** The name of a temporary destination is the id of its connection, and a number. */
function withoutConnectionId(destination: string): string {
  return destination.replace(/ID:.+:(\d+)$/, 'CONNECTION:$1');
}
