import { join } from 'node:path';
import { createInterface } from 'node:readline';

import type { Test } from 'tap';

import type { PrivateHosts } from '../../harness/private-hosts.ts';
import { until } from '../../harness/until.ts';
import { History } from '../../history/history.ts';
import type { HistoryEvent } from '../../history/history.ts';
import { judge } from '../../history/verdict.ts';
import { allNodes, caFile, hostOf, password, uriOf } from './team.ts';
import type { Team } from './team.ts';

/** A part of the year. It begins and ends with the members a, b and c, and with the users of the production guide. */
export type Chapter = (t: Test, team: Team, load: Load) => Promise<void>;

/** An application in the office that sends and receives throughout a chapter. Half of its messages wait until the end. */
export class Load {
  readonly #team: Team;
  readonly #name: string;
  readonly #history = new History();
  readonly #child: ReturnType<PrivateHosts['spawn']>;
  #errors = '';
  #hasEnded = false;

  private constructor(team: Team, name: string) {
    this.#team = team;
    this.#name = `load.${name}`;
    const node = ['env', '-u', 'NODE_OPTIONS', `NODE_EXTRA_CA_CERTS=${caFile}`, process.execPath];
    const program = [join(import.meta.dirname, 'load-worker.ts'), uriOf(allNodes), password, `/queue/${this.#name}`];
    this.#child = team.hosts.spawn(hostOf('office'), [...node, ...program]);
    createInterface({ input: this.#child.stdout }).on('line', (line) =>
      this.#history.add(JSON.parse(line) as HistoryEvent),
    );
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => (this.#errors += text));
    this.#child.once('close', () => (this.#hasEnded = true));
  }

  static async start(team: Team, name: string): Promise<Load> {
    const load = new Load(team, name);
    await load.progress();
    return load;
  }

  /** Waits until further messages have been confirmed and delivered. */
  async progress(): Promise<void> {
    const { receipts, deliveries } = this.#history;
    await this.#until(
      'the load to go on',
      () => this.#history.receipts >= receipts + 8 && this.#history.deliveries > deliveries,
    );
  }

  /**
   * Call it before a broker that lacks the latest entries begins to serve. A message that was consumed before its
   * receipt came is sent again, and that broker does not know the message's duplicate id.
   */
  excuseMessageInFlight(): void {
    const sent = this.#history.events.filter((event) => event.type === 'sent');
    const { id } = sent.findLast(({ channel }) => channel === 'flow')!;
    this.#history.add({ type: 'excused', id, excuse: 'copied' });
  }

  /** Consumes all that is left, and returns the rules that the broker has broken. */
  async finish(): Promise<readonly string[]> {
    await this.progress();
    this.#child.stdin.write('\n');
    await this.#until('the producers to stop', () =>
      this.#history.events.some((event) => event.type === 'subscribed' && event.channel === 'backlog'),
    );
    for (const channel of ['flow', 'backlog']) await this.#team.hasDepth(`${this.#name}.${channel}`, 0);
    this.#child.stdin.end();
    await until('the load to end', () => this.#hasEnded);
    const rules = Object.entries(judge(this.#history.events)) as [string, readonly string[]][];
    return rules.flatMap(([rule, cases]) => cases.map((one) => `${rule}: ${one}`));
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    await until(what, () => {
      if (this.#hasEnded) throw new Error(`the load has ended: ${this.#errors}`);
      return isDone();
    });
  }
}
