import { setTimeout as pause } from 'node:timers/promises';

import { ProcessCluster, until, WaitTimeoutError } from '@lockstep/test/harness';
import type { Launch, ProcessNode } from '@lockstep/test/harness';

import { LoadClient, range } from '../harness/load-client.ts';
import { probeOptions, profileOptions } from '../harness/probe.ts';
import { topicOfUser } from './branch.ts';
import type { Branch, BranchOptions } from './branch.ts';
import { RealBranch } from './real-branch.ts';
import { SimulatedBranch } from './simulated-branch.ts';

export interface StarOptions {
  readonly branches: number;
  readonly isSimulated: boolean;
  /** The subscriptions of each branch. */
  readonly users: number;
  /** The program of another revision. */
  readonly build?: string;
  /** A directory for CPU profiles of the hub's nodes. */
  readonly profile?: string;
}

/** The hub's heap for each subscription, as docs/operate/hub-sizing.md advises it. */
const heapBytesPerUser = 10_000;
const mebibyte = 1024 * 1024;
const heapMebibytesMin = 1024;
const bodyBytes = 256;
/** The interval between probes for a subscription that the hub may not know yet. */
const probeEveryMs = 50;

/**
 * A hub of three real nodes with the settings that docs/operate/hub-sizing.md advises, its branches, and the messages that
 * their subscribers receive.
 */
export class Star {
  readonly hub: ProcessCluster;
  readonly branches: Branch[] = [];
  readonly users: number;
  /** The times at which the messages of each label have arrived, by `performance.now`. */
  readonly #arrivals = new Map<string, number[]>();
  #labelCount = 0;

  private constructor(hub: ProcessCluster, users: number) {
    this.hub = hub;
    this.users = users;
  }

  /** The branches have no subscriptions yet. */
  static async start({ branches, isSimulated, users, build, profile }: StarOptions): Promise<Star> {
    const heap = Math.max(heapMebibytesMin, Math.ceil((branches * users * heapBytesPerUser) / mebibyte));
    const launch: Launch = { nodeOptions: probeOptions, ...(build !== undefined && { build }) };
    const hub = await ProcessCluster.start({
      config: JSON.stringify({ cluster: { electionMs: '3s' }, limits: { processBytes: 2 * heap * mebibyte } }),
      flags: ['--broker', 'hub'],
      launch: { ...launch, nodeOptions: [...probeOptions, `--max-old-space-size=${heap}`, ...profileOptions(profile)] },
    });
    const star = new Star(hub, users);
    const hubPorts = hub.nodes.map(({ stompPort }) => stompPort);
    const onMessage = (body: string): void => void star.#arrivals.get(body.trimEnd())?.push(performance.now());
    for (let i = 0; i < branches; i++) {
      const options: BranchOptions = { name: `branch${i}`, users, hubPorts, onMessage };
      star.branches.push(isSimulated ? new SimulatedBranch(options) : await RealBranch.start(options, launch));
    }
    return star;
  }

  /** A service of the hub sends one persistent message to each topic. Returns the label by which `arrivals` finds them. */
  async publish(service: LoadClient, topics: readonly string[], label: string = this.newLabel()): Promise<string> {
    const body = label.padEnd(bodyBytes);
    await service.request(topics.map((topic) => `SEND\ndestination:${topic}\n\n${body}\0`).join(''));
    return label;
  }

  newLabel(): string {
    const label = `m${++this.#labelCount}`;
    this.#arrivals.set(label, []);
    return label;
  }

  /** Waits until that many messages of the label have arrived, and returns the times of their arrival. */
  async arrivals(label: string, count: number): Promise<readonly number[]> {
    const times = this.#arrivals.get(label)!;
    await until(`${count} messages ${label}`, () => times.length >= count).catch((error: unknown) => {
      throw error instanceof WaitTimeoutError ? new Error(`only ${times.length} of ${count} messages arrive`) : error;
    });
    return times;
  }

  /** The topic of the subscription that the branch announces last. */
  lastTopicOf({ name }: Branch): string {
    return topicOfUser(name, this.users - 1);
  }

  /** Topics of users of all branches in turn. `from`: the number of the first one. */
  someTopics(from: number, count: number): readonly string[] {
    // A prime step spreads the messages over the users.
    return range(from, from + count, (i) =>
      topicOfUser(this.branches[i % this.branches.length]!.name, (i * 7919) % this.users),
    );
  }

  /** Resolves when a message has reached the branch's last subscriber. */
  async reach(master: ProcessNode, branch: Branch): Promise<void> {
    const service = new LoadClient(master.stompPort);
    const label = this.newLabel();
    while (this.#arrivals.get(label)!.length === 0) {
      await this.publish(service, [this.lastTopicOf(branch)], label);
      await pause(probeEveryMs);
    }
    await service.disconnect();
  }

  /** `keep`: the hub's logs and data stay. */
  async stop(keep: boolean): Promise<void> {
    await Promise.all(this.branches.map(async (branch) => branch.stop()));
    // SIGTERM lets a node write its profile.
    await Promise.all(this.hub.nodes.map(async (node) => this.hub.kill(node, 'SIGTERM')));
    await this.hub.stop(keep);
  }
}
