/**
 * A program that prints as JSON the work of a hub of one simulated node (`HubWork`). Its argument is the number of
 * branches, each of which has 3,000 subscriptions.
 */
import { encodeText } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';

import { ImitatedBranch } from '../harness/imitated-branch.ts';
import { TurnStage } from './turn-stage.ts';
import type { Work } from './turn-stage.ts';
import { startCounting } from './work-counter.ts';

export interface HubWork {
  /** What the first branch has been told, after all have connected. */
  readonly demandBytes: number;
  readonly events: Readonly<Record<string, Work>>;
}

const subscriptionsPerBranch = 3000;
const stage = await TurnStage.start(1, [{ match: '/topic/other', maxMessages: 1 }]);

class Branch {
  readonly imitation: ImitatedBranch;
  readonly lastTopic: string;
  messages = 0;
  #connection: Connection | null = null;

  constructor(name: string, networkTtl = 1, count = subscriptionsPerBranch) {
    const subscriptions = Array.from({ length: count }, (_, user) => `/topic/user.${name}-${user}.>`);
    const onMessage = (): void => {
      this.messages++;
    };
    this.imitation = new ImitatedBranch({ name, incarnation: 1, networkTtl, subscriptions, onMessage });
    this.lastTopic = `/topic/user.${name}-${count - 1}.news`;
  }

  start(connection: Connection): void {
    this.#connection = connection;
    const data = this.imitation.connect({
      write: (text) => void connection.write(encodeText(text)),
      after: (delayMs, callback) =>
        void stage.clients.clock.setTimer(delayMs, () => this.#connection === connection && callback()),
    });
    connection.start({ data, drain() {}, end() {}, close() {} });
  }

  break(): void {
    this.#connection?.destroy();
    this.#connection = null;
  }
}

async function connect(some: readonly Branch[]): Promise<void> {
  const connections = await stage.dial(stage.master, some.length);
  for (const [i, branch] of some.entries()) branch.start(connections[i]!);
  await stage.until('the links', () => some.every(({ imitation }) => imitation.getsDeliveries));
  await stage.pass(500);
}

async function disconnect(some: readonly Branch[]): Promise<void> {
  for (const branch of some) branch.break();
  await stage.pass(500);
}

const branches = Array.from({ length: Number(process.argv[2]) }, (_, i) => new Branch(`b${i}`));
const first = branches[0]!;
const service = await stage.connect(stage.master);

async function notify(): Promise<void> {
  const before = first.messages;
  await stage.request([service], () => `SEND\ndestination:${first.lastTopic}\nreceipt:r\n\n\0`);
  await stage.until('the notification', () => first.messages > before);
}

startCounting();
const events: Record<string, Work> = {};
events['all branches connect'] = await stage.measure(() => connect(branches));
const { demandBytes } = first.imitation;
events['a notification'] = await stage.measure(notify);
events['five idle seconds'] = await stage.measure(() => stage.pass(5000));
events['a branch breaks'] = await stage.measure(() => disconnect([first]));
events['a branch returns'] = await stage.measure(() => connect([first]));
events['all branches break'] = await stage.measure(() => disconnect(branches));
events['the links start again'] = await stage.measure(async () => {
  await stage.ask(async () => stage.master.services.nodeLinks.end('the master has changed'));
  await connect(branches);
  await notify();
});
events['a broker that wants all routes connects'] = await stage.measure(() => connect([new Branch('all', 8, 1)]));
process.stdout.write(JSON.stringify({ demandBytes, events } satisfies HubWork));
