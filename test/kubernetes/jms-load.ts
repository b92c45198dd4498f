// oxlint-disable-next-line import/no-nodejs-modules -- the pace of a load
import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../harness/until.ts';
import type { Java } from '../jms/java.ts';
import { JmsClient, nextText, outcomeOfCall, textsBefore } from '../jms/jms-client.ts';
import type { JmsSession } from '../jms/jms-client.ts';

const paceMs = 100;
const endMark = 'end';

/** One JMS connection sends numbers, and another moves each to a second queue in a transaction. */
export class JmsLoad {
  /** The texts whose sends have returned, in their order. */
  readonly confirmed: string[] = [];
  readonly #sender: JmsSession;
  readonly #work: Promise<unknown>;
  #moved = 0;
  #isStopped = false;

  private constructor(sender: JmsSession, relay: JmsSession) {
    this.#sender = sender;
    this.#work = Promise.all([this.#send(), this.#relay(relay)]);
  }

  static async start(java: Java, uri: string): Promise<JmsLoad> {
    const connect = async (): Promise<JmsClient> => JmsClient.connect(java, uri, { login: ['ann', 'PASSWORD'] });
    return new JmsLoad(await (await connect()).session(), await (await connect()).session('transacted'));
  }

  /** Resolves when further messages have been moved. */
  async progress(): Promise<void> {
    const wanted = this.confirmed.length + 10;
    await Promise.race([this.#work, until('further commits', () => this.#moved >= wanted)]);
  }

  /** Stops sending, and returns the texts that have reached the second queue. */
  async drain(): Promise<readonly string[]> {
    this.#isStopped = true;
    await this.#work;
    return textsBefore(endMark, await this.#sender.consumer('jms.out'));
  }

  async #send(): Promise<void> {
    while (!this.#isStopped) {
      const text = String(this.confirmed.length + 1);
      await this.#sender.send('jms.in', text);
      this.confirmed.push(text);
      await pause(paceMs);
    }
    await this.#sender.send('jms.in', endMark);
  }

  async #relay(session: JmsSession): Promise<void> {
    const consumer = await session.consumer('jms.in');
    for (;;) {
      const text = await nextText(consumer);
      await session.send('jms.out', text);
      const outcome = await outcomeOfCall(session.jms.commit());
      // The client reports a rollback for each transaction that was open when its connection broke.
      if (outcome.startsWith('TransactionRolledBackException')) continue;
      if (outcome !== 'ok') throw new Error(`the commit of ${text} has failed: ${outcome}`);
      if (text === endMark) return;
      this.#moved = Number(text);
    }
  }
}
