/** Sends orders to an application, makes things fail, and checks the rows and the invoices. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

import type { Test } from 'tap';

import { until } from '../../harness/until.ts';
import { startJava } from '../java.ts';
import { JmsClient, textsBefore } from '../jms-client.ts';
import { depthAt, failoverUriOf, openWireUriOf, startJmsCluster } from '../jms-cluster.ts';
import { OpenWireLine } from '../openwire-line.ts';
import { XaSession } from '../xa-session.ts';
import { Database } from './database.ts';
import type { ProcessCluster } from '../../harness/process-cluster.ts';
import type { JmsSession } from '../jms-client.ts';
import type { Step } from '../openwire-line.ts';
import type { Application, Results, Surroundings } from './applications.ts';

export type Victim = 'the connections' | 'the master' | 'the application';

const endSteps = ['ACK', 'END', 'the answer to END'] as const;

/** The steps of a transaction that receives and sends. */
export const twoPhaseSteps: readonly Step[] = [
  ...(['BEGIN', 'SEND', ...endSteps] as const),
  ...(['PREPARE', 'the answer to PREPARE', 'COMMIT', 'the answer to COMMIT'] as const),
  ...(['ROLLBACK', 'the answer to ROLLBACK'] as const),
];

/** The steps of a transaction that only receives. */
export const onePhaseSteps: readonly Step[] = [
  'BEGIN',
  ...endSteps,
  'COMMIT_ONE_PHASE',
  'the answer to COMMIT_ONE_PHASE',
];

export interface ShopOptions {
  readonly hasFailover: boolean;
  readonly start: (surroundings: Surroundings, results: Results) => Application;
  /** Default: both. */
  readonly results?: Results;
  /** The broker's configuration. It must have the user `operator`, with the password `test`. */
  readonly settings?: object;
}

interface ShopParts {
  readonly results: Results;
  readonly cluster: ProcessCluster;
  readonly database: Database;
  readonly line: OpenWireLine;
  readonly application: Application;
  /** The test's own sessions do not use the line. */
  readonly session: JmsSession;
  readonly recovery: XaSession;
}

export class Shop {
  readonly parts: ShopParts;
  readonly #orders: string[] = [];

  private constructor(parts: ShopParts) {
    this.parts = parts;
  }

  /** Everything ends with the test. If that fails, the cluster's directory stays, with the application's output. */
  static async open(t: Test, options: ShopOptions): Promise<Shop> {
    const { settings } = options;
    const cluster = await startJmsCluster({
      nodes: 3,
      ...(settings && { config: JSON.stringify(settings), login: 'operator:test' }),
    });
    t.teardown(async () => cluster.stop(!t.passing()));
    const { results = { rows: true, invoices: true } } = options;
    const database = await Database.start();
    t.teardown(async () => database.stop());
    const line = await OpenWireLine.open(cluster.nodes.map(openWireUriOf));
    t.teardown(async () => line.close());
    const directory = join(cluster.directory, 'application');
    mkdirSync(directory);
    const uris = options.hasFailover ? [`failover:(${line.uris.join(',')})`] : line.uris;
    const application = options.start({ directory, databaseUrl: database.url, uris }, results);
    t.teardown(async () => application.kill());
    const [java, uri] = [startJava(t, '6'), failoverUriOf(cluster.nodes.map(openWireUriOf))];
    const wishes = settings && { login: ['operator', 'test'] as const };
    const session = await (await JmsClient.connect(java, uri, wishes)).session();
    const recovery = await XaSession.open(await JmsClient.connect(java, uri, { ...wishes, isXa: true }));
    t.comment(directory);
    return new Shop({ results, cluster, database, line, application, session, recovery });
  }

  /** The application fails once at a name that begins with `difficult`, and always at one with `hopeless`. */
  async order(name: string, count = 1): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.#orders.push(`${name} (${this.#orders.length})`);
      await this.parts.session.send('orders', this.#orders.at(-1)!);
    }
  }

  /** Sends orders, stops a connection at this step, and kills the victim. The victim is back when it resolves. */
  async killAt(step: Step, victim: Victim): Promise<void> {
    const { cluster, line, application } = this.parts;
    const master = await cluster.connected();
    const name = `${step.endsWith('ROLLBACK') ? 'difficult' : 'order'}: ${victim} at ${step}`;
    const [release] = await Promise.all([line.holdAt(step), this.order(name, 3)]);
    if (victim === 'the master') {
      await cluster.kill(master);
      release();
      await cluster.master();
      cluster.revive(master);
      return;
    }
    if (victim === 'the application') await application.kill();
    line.cut();
    if (victim === 'the application') application.start();
  }

  /** Resolves when no order is left, and neither the broker nor the database has a branch in doubt. */
  async settle(): Promise<void> {
    const { cluster, database, recovery } = this.parts;
    const isEmpty = async (): Promise<boolean> => (await depthAt(cluster, 'orders')) === 0;
    await until('all orders to be processed', isEmpty);
    await until('the broker to have no branch in doubt', async () => (await recovery.recover()).length === 0);
    await until(
      'the database to have none',
      async () => (await database.query('table pg_prepared_xacts')).length === 0,
    );
    await until('the orders of those branches to be processed', isEmpty);
  }

  /** Takes all messages of a queue, and sorts their texts. */
  async drain(queue: string): Promise<readonly string[]> {
    const { session } = this.parts;
    await session.send(queue, 'last');
    const consumer = await session.consumer(queue);
    const texts = await textsBefore('last', consumer);
    await consumer.close();
    return [...texts].sort();
  }

  /** Checks the orders since the last call, and resolves with those that the application should have processed. */
  async check(t: Test, what: string): Promise<readonly string[]> {
    await this.settle();
    const { database, results } = this.parts;
    const orders = this.#orders.splice(0).sort();
    const hopeless = orders.filter((name) => name.startsWith('hopeless'));
    const good = orders.filter((name) => !hopeless.includes(name));
    const rows = await database.query('with gone as (delete from orders returning name) table gone');
    t.strictSame(
      { rows: [...rows].sort(), invoices: await this.drain('invoices'), deadLetters: await this.drain('ActiveMQ.DLQ') },
      { rows: results.rows ? good : [], invoices: results.invoices ? good : [], deadLetters: hopeless },
      what,
    );
    return good;
  }
}
