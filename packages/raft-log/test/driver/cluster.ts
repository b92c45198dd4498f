import { decodeText, encodeText, silentLogger } from '@lockstep/kernel';
import type { LogPosition, Logger, NodeId } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';

import type { ReplicatedLogOptions, ReplicatedLogSettings } from '../../src/driver/replicated-log-options.ts';
import { ReplicatedLog } from '../../src/driver/replicated-log.ts';
import type {
  CommittedCommand,
  LeadershipState,
  LivePositionSource,
  MachineFormats,
  SnapshotRestore,
  StateMachine,
} from '../../src/driver/types.ts';

export interface AppliedCommand {
  readonly position: number;
  readonly text: string;
}

/** Follows the JSON text and marks the last chunk. */
const snapshotEnd = '\n';

/** Records all commands in order. A command that begins with `keep` is retained until `drop <position>` releases it. */
export class TestMachine implements StateMachine {
  /** Must be set directly after the start of the member. */
  formats?: MachineFormats;
  applied: AppliedCommand[] = [];
  live: Set<number> = new Set();
  leadership: LeadershipState | null = null;
  readonly leaderships: LeadershipState[] = [];
  restores = 0;

  apply(commands: readonly CommittedCommand[], records: LivePositionSource): number {
    for (const { position, payload } of commands) {
      const last = this.applied.at(-1)?.position ?? 0;
      if (position <= last) throw new Error(`position ${position} after ${last}`);
      const text = decodeText(payload).trimEnd();
      this.applied.push({ position, text });
      const dropped = /^drop (\d+)$/.exec(text)?.[1];
      if (text.startsWith('keep')) {
        this.live.add(position);
        records.retain(position);
      } else if (dropped !== undefined) {
        this.live.delete(Number(dropped));
        records.release(Number(dropped) as LogPosition);
      }
    }
    return commands.length;
  }

  snapshot(): Iterable<Uint8Array> {
    const text = JSON.stringify({ applied: this.applied, live: [...this.live] }) + snapshotEnd;
    const chunks: Uint8Array[] = [];
    for (let at = 0; at < text.length; at += 1000) chunks.push(encodeText(text.slice(at, at + 1000)));
    return chunks;
  }

  restore(refersTo: (position: LogPosition) => void): SnapshotRestore {
    let text = '';
    const state = (): { applied: AppliedCommand[]; live: number[] } => JSON.parse(text);
    return {
      write: (chunk) => {
        const more = decodeText(chunk);
        text += more;
        if (more.endsWith(snapshotEnd)) for (const position of state().live) refersTo(position as LogPosition);
      },
      finish: (position: LogPosition) => {
        const { applied, live } = state();
        this.applied = applied;
        this.live = new Set(live);
        this.restores += 1;
        if ((this.applied.at(-1)?.position ?? 0) > position) throw new Error('a snapshot from the future');
      },
    };
  }

  leadershipChanged(leadership: LeadershipState): void {
    this.leadership = leadership;
    this.leaderships.push(leadership);
  }
}

/** A member since its last start. */
export interface Member {
  readonly process: SimProcess;
  readonly machine: TestMachine;
  readonly lines: string[];
  log: ReplicatedLog | null;
  failure: Error | null;
}

export interface ClusterOptions {
  readonly names?: readonly string[];
  readonly settings?: Partial<ReplicatedLogSettings>;
  readonly changes?: (name: string) => Partial<ReplicatedLogOptions>;
}

const port = 7000;

/** Members of one logical broker in a simulated world. */
export class Cluster {
  readonly world: SimWorld;
  readonly names: readonly string[];
  readonly members: Map<string, Member> = new Map();
  readonly #options: ClusterOptions;

  constructor(seed: number | string, options: ClusterOptions = {}) {
    this.world = new SimWorld(seed);
    this.names = options.names ?? ['a', 'b', 'c'];
    this.#options = options;
    for (const name of this.names) this.world.host(name);
  }

  /** `host`: the machine on which the member runs. Its configured address is always its name. */
  start(name: string, changes: Partial<ReplicatedLogOptions> = {}, host: string = name): Member {
    const process = this.world.host(host).start();
    const machine = new TestMachine();
    const lines: string[] = [];
    const say =
      (level: string) =>
      (text: string): void => {
        lines.push(`${this.world.simulation.nowMs.toFixed(0)} ${level}${text}`);
      };
    const log: Logger = { ...silentLogger, info: say(''), warn: say('WARN '), error: say('ERROR ') };
    const member: Member = { process, machine, lines, log: null, failure: null };
    this.members.set(name, member);
    const { clock, random, disk, network } = process;
    const members = this.names.map((id) => ({ id: id as NodeId, address: { host: id, port } }));
    const listen = this.names.length === 1 ? null : { host: '0.0.0.0', port };
    const base = { node: name as NodeId, broker: 'east', about: '', members, listen, secret: encodeText('s') };
    const settings = this.#options.settings ?? {};
    const ports = { clock, random, disk, network, log, machine };
    const options = {
      ...base,
      ...ports,
      settings,
      checksInvariants: true,
      ...this.#options.changes?.(name),
      ...changes,
    };
    ReplicatedLog.open(options).then(
      (opened) => {
        member.log = opened;
        opened.onFailure((error) => (member.failure = error));
      },
      (error: unknown) => (member.failure = error instanceof Error ? error : new Error('no error')),
    );
    return member;
  }

  startAll(): this {
    for (const name of this.names) this.start(name);
    return this;
  }

  member(name: string): Member {
    const member = this.members.get(name);
    if (member === undefined) throw new Error(`${name} was never started`);
    return member;
  }

  /** The member that serves as leader, or null. */
  get leader(): string | null {
    for (const name of this.names) {
      const member = this.members.get(name);
      if (member?.process.state === 'running' && member.log?.leading === true) return name;
    }
    return null;
  }

  async until(goal: () => boolean, limitMs: number = 30_000): Promise<boolean> {
    return this.world.simulation.runUntil(goal, limitMs);
  }

  async pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + ms);
  }

  async untilLed(limitMs: number = 30_000): Promise<string> {
    await this.until(() => this.leader !== null, limitMs);
    if (this.leader === null) throw new Error(`no leader:\n${this.logText()}`);
    return this.leader;
  }

  /**
   * Proposes a command on the leader and waits until the leader has applied it. Returns null if it is refused or not
   * applied. `blanks` makes the record longer; the state machine ignores them.
   */
  async commit(text: string, blanks = 0): Promise<number | null> {
    const name = this.leader;
    const member = name === null ? null : this.member(name);
    const position = member?.log?.propose([encodeText(text + ' '.repeat(blanks))]);
    if (member === null || typeof position !== 'number') return null;
    const has = (): boolean => member.machine.applied.some((one) => one.position === position && one.text === text);
    return (await this.until(() => has() || member.process.state !== 'running', 5000)) && has() ? position : null;
  }

  texts(name: string): readonly string[] {
    return this.member(name).machine.applied.map(({ text }) => text);
  }

  kill(name: string): void {
    const { process } = this.member(name);
    process.host.kill(process);
  }

  logText(): string {
    return this.names.map((name) => `${name}:\n  ${this.members.get(name)?.lines.join('\n  ') ?? ''}`).join('\n');
  }
}
