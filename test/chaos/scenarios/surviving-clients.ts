import { setTimeout as pause } from 'node:timers/promises';

import { failOverSettings, lead, patientSettings, ProcessCluster, until } from '../../harness/index.ts';
import type { ProcessNode } from '../../harness/index.ts';
import type { Clients } from '../clients/clients.ts';
import type { Source } from '../clients/consumer.ts';
import { ProgramClient } from '../clients/program-client.ts';
import type { ProgramName } from '../clients/program-client.ts';
import { Relay } from '../clients/relay.ts';
import type { Act, Scenario } from '../conductor.ts';
import type { History } from '../../history/history.ts';
import type { Run } from '../run.ts';
import { clusterSystem } from '../systems/cluster.ts';
import type { LockstepSystem } from '../systems/cluster.ts';
import type { Place } from '../systems/system.ts';

/** Disruptions of one node of three, of which clients of the others must notice nothing but a pause. */
export const disruptions = ['kill', 'stop', 'partition', 'rolling', 'transfer'] as const;
export type Disruption = (typeof disruptions)[number];

/**
 * Partitions that cut off the master or a slave: in both directions (alone), only for its output (unheard), or only for
 * its input (deaf).
 */
const partitions = ['master alone', 'slave alone', 'master unheard', 'master deaf', 'slave unheard', 'slave deaf'];
/** The receipts for each producer that prove normal operation. */
const enough = 5;

export interface SurvivingOptions {
  /** The time between two messages of a producer. */
  readonly paceMs: number;
  /** Libraries of other languages, each with a further producer and consumer at each node. */
  readonly programs?: readonly ProgramName[];
  /**
   * A wait before each SIGKILL, for measurements. The other nodes dial a node that has just started with growing
   * delays, so without the wait they would notice its end late.
   */
  readonly restMs?: number;
  /** Gets the longest time between two receipts of a producer at an undisturbed node. */
  readonly onPause?: (what: string, pauseMs: number) => void;
}

/**
 * Returns a system that reports no expired leases, so that no lease excuses a second delivery to clients that stay
 * connected.
 */
export function survivingSystem(cluster: ProcessCluster): LockstepSystem {
  return { ...clusterSystem(cluster), expiredLeases: () => [] };
}

/** Makes the names of queues and clients unique on a cluster. */
let workloads = 0;

/** At each of its nodes: a producer and a consumer for each mode of acknowledgement, and a client with transactions. */
class SurvivingClients {
  readonly #name = `staying${++workloads}`;
  readonly #options: SurvivingOptions;
  readonly #relays: Relay[] = [];
  readonly #producers: { readonly name: string; readonly node: string }[] = [];

  constructor(options: SurvivingOptions) {
    this.#options = options;
  }

  add(clients: Clients, place: Place): void {
    const { paceMs, programs = [] } = this.#options;
    const { node } = place;
    const context = clients.at(place, true);
    const queue = (channel: string): Source => ({ destination: `/queue/${this.#name}-${channel}`, channel });
    const nameOf = (kind: string): string => `${this.#name}.${node}.${kind}`;
    for (const ack of ['client-individual', 'client', 'auto'] as const) {
      clients.consume({ name: nameOf(`${ack}-c`), ...queue(ack), ack, keeps: 10 }, context);
      clients.produce({ name: nameOf(ack.replace('client-', '')), ...queue(ack), paceMs }, context);
      this.#producers.push({ name: nameOf(ack.replace('client-', '')), node });
    }
    const [input, output] = [queue('relay'), queue('output')];
    const plan = { name: nameOf('relay'), first: 0, from: input.destination, to: [output, output] };
    this.#relays.push(clients.add(new Relay(context, plan)));
    clients.produce({ name: nameOf('input'), ...input, paceMs: 10 * paceMs }, context);
    clients.consume({ name: nameOf('output'), ...output }, context);
    clients.expect(input);
    for (const name of programs) {
      clients.add(new ProgramClient(context, { name, ...queue(name), channel: nameOf(name), paceMs }));
      clients.expect(queue(name));
      this.#producers.push({ name: nameOf(name), node });
    }
  }

  /** Resolves when the producers have receipts again. `except`: a node whose producers need no receipts. */
  async progress(run: Run, except?: ProcessNode): Promise<void> {
    await run.progress(enough, this.#producersBeside(except));
  }

  /** Holds a transaction open at each node from before the fault until the clients beside `victim` have receipts again. */
  async disrupt(run: Run, { kind, what, victim, strike, heal }: Round): Promise<void> {
    const holdAll = async (): Promise<void> => {
      for (const relay of this.#relays) relay.hold();
      await until('a transaction at each node', () => this.#relays.every(({ isHolding }) => isHolding));
    };
    await Promise.all([this.progress(run), holdAll()]);
    const from = run.history.events.length;
    await run.fault(kind, what, strike, 4);
    await this.progress(run, victim);
    this.#options.onPause?.(what, longestPauseMs(run.history, from, this.#producersBeside(victim)));
    await heal?.();
    await this.progress(run);
    for (const relay of this.#relays) relay.release();
  }

  #producersBeside(victim?: ProcessNode): readonly string[] {
    return this.#producers.filter(({ node }) => node !== victim?.id).map(({ name }) => name);
  }
}

/** The longest time between two receipts of one of these producers, since the event at `from`. */
function longestPauseMs({ events }: History, from: number, producers: readonly string[]): number {
  const pauses = producers.map((name) => {
    const receipts = events.slice(from).filter((one) => one.type === 'confirmed' && one.id.startsWith(`${name}-`));
    return Math.max(...receipts.map(({ atMs }, i) => atMs - (receipts[i - 1] ?? events[from]!).atMs));
  });
  return Math.max(...pauses);
}

interface Round {
  readonly kind: Disruption;
  readonly what: string;
  /** The node whose clients get no receipts until `heal`. */
  readonly victim?: ProcessNode;
  /** Gives the nodes their roles. */
  readonly prepare?: () => Promise<void>;
  readonly strike: () => Promise<void> | void;
  readonly heal?: () => Promise<void> | void;
}

/** Clients at all nodes but `without` stay connected through these rounds. */
function actOf(
  { cluster, places }: LockstepSystem,
  without: ProcessNode | null,
  rounds: readonly Round[],
  options: SurvivingOptions,
): Act {
  const surviving = new SurvivingClients(options);
  return {
    workload: (clients) => {
      for (const place of places) if (place.node !== without?.id) surviving.add(clients, place);
    },
    faults: async (run) => {
      for (const round of rounds) {
        await cluster.settled();
        await round.prepare?.();
        await surviving.disrupt(run, round);
      }
    },
  };
}

/** Restarts a node cleanly, with its present `launch`, beside clients at the other nodes. */
export function restartAct(system: LockstepSystem, node: ProcessNode, options: SurvivingOptions): Act {
  const { cluster } = system;
  const strike = async (): Promise<void> => cluster.kill(node, 'SIGTERM');
  const heal = async (): Promise<void> => {
    cluster.revive(node);
    await cluster.settled();
  };
  return actOf(system, node, [{ kind: 'rolling', what: `restart of ${node.id}`, strike, heal }], options);
}

/** The partition ends when the master reports the node as unreachable. */
function partitionRound(cluster: ProcessCluster, victim: ProcessNode, how: string): Round {
  const wires = cluster.wires!;
  const others = cluster.nodes.filter((node) => node !== victim);
  const isNoticed = async (): Promise<boolean> => {
    const statuses = await Promise.all(others.map(async (node) => cluster.status(node)));
    const members = statuses.find((status) => status?.role === 'master')?.members ?? [];
    return members.some(({ id, alive }) => id === victim.id && alive === false);
  };
  return {
    kind: 'partition',
    what: `${how}: ${victim.id}`,
    victim,
    prepare: async () => lead(cluster, how.startsWith('master') ? victim : others[0]!),
    strike: async () => {
      for (const { id } of others) {
        if (!how.endsWith('deaf')) wires.cut(victim.id, id);
        if (!how.endsWith('unheard')) wires.cut(id, victim.id);
      }
      await until(`the master to miss ${victim.id}`, isNoticed);
    },
    heal: () => wires.healAll(),
  };
}

function roundOf(cluster: ProcessCluster, kind: Exclude<Disruption, 'rolling'>, turn: number, restMs = 0): Round {
  const victim = cluster.nodes[0]!;
  switch (kind) {
    case 'kill':
      return {
        kind,
        what: `SIGKILL of the master ${victim.id}`,
        prepare: async () => lead(cluster, victim).then(async () => pause(restMs)),
        strike: async () => cluster.kill(victim),
        heal: () => cluster.revive(victim),
      };
    case 'stop':
      return {
        kind,
        what: `SIGSTOP of the master ${victim.id}`,
        prepare: async () => lead(cluster, victim),
        strike: () => cluster.signal(victim, 'SIGSTOP'),
        heal: () => cluster.signal(victim, 'SIGCONT'),
      };
    case 'partition':
      return partitionRound(cluster, victim, partitions[turn % partitions.length]!);
    case 'transfer': {
      const [from, to] = [turn, turn + 1].map((i) => cluster.nodes[i % cluster.nodes.length]!);
      const what = `transfer from ${from!.id} to ${to!.id}`;
      return { kind, what, prepare: async () => lead(cluster, from!), strike: async () => lead(cluster, to!) };
    }
  }
}

/**
 * A scenario in which clients stay at their nodes through the given number of rounds of each disruption. All nodes have
 * clients during partitions and transfers. Only silent faults need the shorter election timeout, and no lease ends.
 */
export function survivingClients(
  rounds: Readonly<Partial<Record<Disruption, number>>>,
  options: SurvivingOptions,
): Scenario<LockstepSystem> {
  const isSilent = 'stop' in rounds || 'partition' in rounds;
  const { electionMs, masterWait } = (isSilent ? failOverSettings : patientSettings).cluster;
  const settings = { lease: masterWait, masterWait, electionMs };
  const config = JSON.stringify({ ...patientSettings, cluster: settings });
  const turnsOf = (kind: Disruption): number[] => Array.from({ length: rounds[kind] ?? 0 }, (_, turn) => turn);
  return {
    name: 'surviving clients',
    start: async () => survivingSystem(await ProcessCluster.start({ config, wired: 'partition' in rounds })),
    acts: (system) => {
      const { cluster } = system;
      const together = (kinds: readonly Exclude<Disruption, 'rolling'>[], without: ProcessNode | null): Act[] => {
        const all = kinds.flatMap((kind) => turnsOf(kind).map((turn) => roundOf(cluster, kind, turn, options.restMs)));
        return all.length === 0 ? [] : [actOf(system, without, all, options)];
      };
      return [
        ...together(['partition', 'transfer'], null),
        ...together(['stop', 'kill'], cluster.nodes[0]!),
        ...turnsOf('rolling').map((turn) => restartAct(system, cluster.nodes[turn % cluster.nodes.length]!, options)),
      ];
    },
  };
}
