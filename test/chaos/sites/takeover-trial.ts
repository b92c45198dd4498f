import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { connect } from '@lockstep/client';
import type { StompClient } from '@lockstep/client';
import type { TakeoverPlan } from '@lockstep/raft-log';

import { lockstep } from '../../harness/program-runs.ts';
import type { Ended } from '../../harness/program-runs.ts';
import { clientLogin } from '../../harness/secured-setup.ts';
import { until } from '../../harness/until.ts';
import { DistantSites, peerOf } from './distant-sites.ts';
import type { DistantNode, LineOptions } from './distant-sites.ts';

export interface TakeoverTrialOptions extends LineOptions {
  readonly directory: string;
  readonly takeovers: number;
  /** Messages per second. */
  readonly rate: number;
  readonly print: (line: string) => void;
}

/** Even numbers are consumed all the time, odd ones at the end. */
const queues = ['/queue/consumed', '/queue/kept'] as const;
const paceMs = 20;
const unconfirmedMax = 4000;

function outputOf({ code, stdout, stderr }: Ended): string {
  if (code !== 0) throw new Error(`a command has failed: ${stderr}`);
  return stdout;
}

/** Loses the site that serves under load, again and again, and checks what the clients see. */
class TakeoverTrial {
  readonly problems: string[] = [];
  readonly #options: TakeoverTrialOptions;
  readonly #sites: DistantSites;
  readonly #clients: StompClient[] = [];
  readonly #confirmedAtMs = new Map<number, number>();
  /** The numbers in the files of `members rejoin` that an operator would import. */
  readonly #exported = new Set<number>();
  readonly #delivered = new Set<number>();
  readonly #numbersById = new Map<string, number>();
  #sent = 0;
  #lastKept = 0;
  #repeats = 0;
  #isSending = false;

  constructor(options: TakeoverTrialOptions) {
    this.#options = options;
    this.#sites = new DistantSites(options.directory, options.nodesPerSite);
  }

  async run(): Promise<void> {
    const sites = this.#sites;
    let [active, standby] = sites.sites as [readonly DistantNode[], readonly DistantNode[]];
    await sites.open(this.#options);
    for (const node of active) sites.start(node);
    await this.#addStandby(active, standby);
    const producer = await this.#connect();
    void this.#consume(await this.#connect(), queues[0]);
    for (let round = 1; round <= this.#options.takeovers; round++) {
      const plan = await this.#loseSite(producer, active, standby);
      [active, standby] = [standby, active];
      await this.#returnSite(standby, plan, round);
      await this.#addStandby(active, standby);
    }
    const sending = this.#send(producer);
    await pause(1000);
    await until(
      'the planned switch',
      async () => (await sites.ask(standby[0]!, 'takeover', '--planned', '--yes')).code === 0,
    );
    await this.#stopSending(sending);
    void this.#consume(await this.#connect(), queues[1]);
    const missing = (): number[] =>
      [...this.#confirmedAtMs.keys()].filter((one) => !this.#delivered.has(one) && !this.#exported.has(one));
    await until('all messages', () => missing().length === 0, 60_000).catch(() =>
      this.problems.push(`lost: ${missing().length}, first ${missing()[0]}`),
    );
    const onlyExported = [...this.#exported].filter((one) => !this.#delivered.has(one)).length;
    if (onlyExported === 0)
      this.problems.push('no takeover has lacked a confirmed message, so the trial shows nothing');
    this.#options.print(
      `after a planned switch: ${this.#sent} confirmed, ${this.#delivered.size} delivered, ${onlyExported} only in the files of rejoin, ${this.#repeats} delivered again`,
    );
  }

  async close(): Promise<void> {
    this.#isSending = false;
    await Promise.allSettled(this.#clients.map(async (client) => client.close()));
    await this.#sites.close();
  }

  async #connect(): Promise<StompClient> {
    const uri = `${this.#sites.failoverUri}?maxReconnectDelay=500`;
    this.#clients.push(await connect(uri, { ...clientLogin, tls: { ca: this.#sites.ca } }));
    return this.#clients.at(-1)!;
  }

  async #addStandby(active: readonly DistantNode[], standby: readonly DistantNode[]): Promise<void> {
    const sites = this.#sites;
    for (const node of standby) sites.start(node);
    await until('a master', async () => ((await sites.status(active[0]!))?.master ?? null) !== null);
    for (const node of standby)
      await until(
        'the addition',
        async () => (await sites.ask(active[0]!, 'members', 'add', peerOf(node), '--standby')).code === 0,
      );
    const committed = (await sites.status(active[0]!))!.commitIndex;
    for (const node of standby)
      await until(`${node.id} to catch up`, async () => ((await sites.status(node))?.commitIndex ?? 0) >= committed);
  }

  async #loseSite(
    producer: StompClient,
    active: readonly DistantNode[],
    standby: readonly DistantNode[],
  ): Promise<TakeoverPlan> {
    const sites = this.#sites;
    const [before, startMs] = [this.#confirmedAtMs.size, Date.now()];
    const sending = this.#send(producer);
    await pause(2000 + Math.random() * 4000);
    // SIGKILL alone loses no confirmed message: the kernel still sends what the master has written to its sockets.
    await sites.setLine(active[0]!.site, true);
    const sentAtCut = this.#sent;
    await until('a receipt behind the cut', () => this.#confirmedAtMs.has(sentAtCut + 2));
    await pause(Math.random() * 1000);
    await Promise.all(active.map(async (node) => sites.kill(node)));
    const [confirmed, killedMs] = [this.#confirmedAtMs.size, Date.now()];
    const output = await until('the takeover', async () => {
      const { code, stdout, stderr } = await sites.ask(standby.at(-1)!, 'takeover', '--yes', '--json');
      if (code !== 0) this.#options.print(stderr.trim());
      return code === 0 && stdout;
    });
    const plan = JSON.parse(output) as TakeoverPlan;
    const sentBefore = this.#sent;
    await until('the producer to follow', () => this.#confirmedAtMs.has(sentBefore + 1));
    const rate = Math.round(((confirmed - before) * 1000) / (killedMs - startMs));
    this.#options.print(
      `${plan.leader} took over at entry ${plan.position}, ${killedMs - (plan.reachedMs ?? 0)} ms behind, at ${rate} msg/s; new receipts ${Date.now() - killedMs} ms after the kill`,
    );
    await this.#stopSending(sending);
    return plan;
  }

  /**
   * Starts the lost site again, and checks the files that `members rejoin` exports from its nodes. No file may have a
   * message that the takeover has promised to keep, so the new site must deliver all promised messages. The file from
   * the longest log must have all other messages.
   */
  async #returnSite(lost: readonly DistantNode[], { position, reachedMs }: TakeoverPlan, round: number): Promise<void> {
    const sites = this.#sites;
    let longest = { end: 0, numbers: [] as readonly number[] };
    await sites.setLine(lost[0]!.site, false);
    for (const node of lost) sites.start(node);
    for (const node of lost) {
      await until(`${node.id} to be replaced`, async () => (await sites.status(node))?.role === 'replaced');
      await sites.kill(node);
      const file = join(sites.directory, `${round}-${node.id}.jsonl`);
      const output = outputOf(await lockstep('members', 'rejoin', node.data, file));
      const end = Number(/ended at entry (\d+)/.exec(output)![1]);
      const numbers = [...(await readFile(file, 'utf8')).matchAll(/"m(\d+) /g)].map(([, digits]) => Number(digits));
      if (end > longest.end) longest = { end, numbers };
      for (const number of numbers) {
        if ((this.#confirmedAtMs.get(number) ?? Infinity) < (reachedMs ?? 0))
          this.problems.push(`${number} was confirmed before the reported time, and is after entry ${position}`);
      }
    }
    for (const number of longest.numbers) this.#exported.add(number);
  }

  async #send(producer: StompClient): Promise<void> {
    this.#isSending = true;
    let lastMs = Date.now();
    while (this.#isSending) {
      await pause(paceMs);
      const due = Math.round(((Date.now() - lastMs) * this.#options.rate) / 1000);
      lastMs = Date.now();
      for (let i = 0; i < due && this.#sent - this.#confirmedAtMs.size < unconfirmedMax; i++) {
        const number = ++this.#sent;
        producer.send(queues[number % 2]!, `m${number} `.padEnd(100, 'x')).then(
          () => this.#confirmedAtMs.set(number, Date.now()),
          (error: Error) => this.problems.push(`${number} was refused: ${error.message}`),
        );
      }
    }
  }

  async #stopSending(sending: Promise<void>): Promise<void> {
    this.#isSending = false;
    await sending;
    await until('all receipts', () => this.#confirmedAtMs.size === this.#sent || this.problems.length > 0);
  }

  async #consume(client: StompClient, queue: string): Promise<void> {
    for await (const message of await client.subscribe(queue, { prefetch: 1000 })) {
      const number = Number(/\d+/.exec(message.text())![0]);
      const known = this.#numbersById.get(message.id);
      if (known !== undefined) {
        this.#repeats++;
        if (known !== number || !message.redelivered)
          this.problems.push(`${number} came again without a mark, or with a used id`);
      } else if (queue === queues[1]) {
        if (number <= this.#lastKept) this.problems.push(`${number} came after ${this.#lastKept}`);
        this.#lastKept = number;
      }
      this.#numbersById.set(message.id, number);
      this.#delivered.add(number);
      message.ack().catch(() => {});
    }
  }
}

/** Returns the problems that it has found. See `DistantSites` for what this process needs. */
export async function runTakeoverTrial(options: TakeoverTrialOptions): Promise<readonly string[]> {
  const trial = new TakeoverTrial(options);
  try {
    await trial.run();
    return [...trial.problems];
  } finally {
    await trial.close();
  }
}
