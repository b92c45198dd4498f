import { SimRandom, SimWorld } from '@lockstep/testkit';

import { ProposalDelay } from '../../src/driver/loop/proposal-delay.ts';

/** Time in which the leader collects proposals and replies before it acts on them. */
const turnMs = 0.02;
const commandBytes = 100;

export interface ProposalBenchOptions {
  readonly commitMs: number;
  /** Proposals wait only for the commit of earlier ones, not for others. */
  readonly waitsForCommitOnly?: boolean;
}

/** Clients that wait for the commit of their proposals before they send again. */
export interface Client {
  /** Proposals that the client has open at the same time. */
  readonly window: number;
  /** Average time from a commit to the client's next proposal. */
  readonly thinkMs: number;
}

/** A leader whose entries are committed after a fixed time, and clients that send proposals. */
export class ProposalBench {
  readonly #world = new SimWorld(1);
  readonly #clock = this.#world.host('a').start().clock;
  readonly #node = { commitIndex: 0, dueIndex: 0, propose: () => this.#lastIndex };
  readonly #options: ProposalBenchOptions;
  readonly delay: ProposalDelay;
  /** Number and time of the proposals of each batch. */
  readonly batches: { readonly count: number; readonly atMs: number }[] = [];
  /** Uncommitted proposals, oldest first. */
  readonly #uncommitted: { readonly index: number; readonly onCommit: () => void }[] = [];
  firedTimers = 0;
  #lastIndex = 0;
  #sentIndex = 0;
  #isScheduled = false;

  constructor(options: ProposalBenchOptions) {
    this.#options = options;
    const expedite = (): void => {
      this.#node.dueIndex = this.#lastIndex;
      this.#schedule();
    };
    // A leader without followers does not wait for more proposals by itself.
    const members = { stateHolders: options.waitsForCommitOnly === true ? [] : ['b'] };
    const clock = {
      monotonicMs: () => this.#clock.monotonicMs(),
      setTimer: (delayMs: number, callback: () => void) =>
        this.#clock.setTimer(delayMs, () => {
          this.firedTimers++;
          callback();
        }),
    };
    const context = { clock, members, input: expedite, requestTurn: expedite };
    this.delay = new ProposalDelay(context as never, this.#node as never);
  }

  get nowMs(): number {
    return this.#world.simulation.nowMs;
  }

  async pass(ms: number): Promise<void> {
    await this.#world.simulation.runUntil(this.nowMs + ms);
  }

  after(ms: number, callback: () => void): void {
    this.#world.simulation.schedule(ms, 'model', null, callback);
  }

  /** A client proposes so many commands at once, and waits for them. */
  propose(count = 1, onCommit: () => void = () => {}, bytes: number = count * commandBytes): void {
    const waitMs = this.#options.waitsForCommitOnly === true && this.#isCommitting ? 2 : 0;
    this.#append(count, onCommit);
    this.delay.propose(Array.from({ length: count }), bytes, waitMs);
  }

  /** Proposes a command that no client waits for. */
  proposePatiently(): void {
    this.#append(1, () => {});
    this.delay.propose([new Uint8Array()], commandBytes, 50);
  }

  /** Returns how many proposals of these clients are committed within that time. */
  async load(clients: readonly Client[], forMs: number): Promise<number> {
    let committed = 0;
    for (const [i, { window, thinkMs }] of clients.entries()) {
      const random = new SimRandom(`client ${i}`);
      const send = (): void =>
        this.propose(1, () => {
          committed++;
          this.after(0.1 - Math.log(1 - random.fraction()) * thinkMs, send);
        });
      for (let open = 0; open < window; open++) this.after(random.fraction() * thinkMs, send);
    }
    await this.pass(forMs);
    return committed;
  }

  get #isCommitting(): boolean {
    return this.#node.commitIndex < this.#node.dueIndex;
  }

  #append(count: number, onCommit: () => void): void {
    this.#lastIndex += count;
    this.#uncommitted.push({ index: this.#lastIndex, onCommit });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.after(turnMs, () => {
      this.#isScheduled = false;
      this.#runTurn();
    });
  }

  /** Does what `RaftLoop` does in each turn. */
  #runTurn(): void {
    const { delay } = this;
    delay.measureCommits();
    const isDue = this.#options.waitsForCommitOnly === true ? !this.#isCommitting : delay.isBatchDue;
    if (isDue) this.#node.dueIndex = this.#lastIndex;
    if (this.#sentIndex < this.#node.dueIndex) this.#send();
    if (this.#node.dueIndex === this.#lastIndex) delay.clear();
  }

  #send(): void {
    const index = this.#lastIndex;
    this.batches.push({ count: index - this.#sentIndex, atMs: this.nowMs });
    this.#sentIndex = this.#node.dueIndex = index;
    this.after(this.#options.commitMs, () => {
      this.#node.commitIndex = index;
      this.#schedule();
      while (this.#uncommitted.length > 0 && this.#uncommitted[0]!.index <= index)
        this.#uncommitted.shift()!.onCommit();
    });
  }
}
