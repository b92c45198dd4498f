import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { isObject, parseJsonOrNull } from '@lockstep/kernel';

import { clusterUri, nodeArguments } from './cluster-layout.ts';
import type { NodeLayout } from './cluster-layout.ts';
import { ClusterView } from './cluster-view.ts';
import { hasSignals, NodeProcess } from './node-process.ts';

/** Interval at which each node is asked for its role, in addition to the changes in its log. */
const pollMs = 500;
/** The longest wait for the ports of all nodes, after which the addresses are shown anyway. */
const portsWaitMs = 30_000;
const portsCheckMs = 20;
const stopTimeoutMs = 8_000;
const SHOWN_LEVELS = new Set(['warn', 'error', 'fatal']);

export interface LocalClusterOptions {
  /** The program with the arguments that precede those of the node. */
  readonly command: readonly [string, ...string[]];
  readonly layout: readonly NodeLayout[];
  readonly data: string;
  /** The configuration file of all nodes. Absent: they have none. */
  readonly config?: string;
  readonly say: (line: string) => void;
  /** Called once, when the cluster has its first master. */
  readonly onReady: () => void;
  /** Called when a node fails to start, with its output as the reason. */
  readonly onStartFailure: (reason: string) => void;
}

interface Member {
  readonly layout: NodeLayout;
  process: NodeProcess;
  /** Whether the node has been ready, so that its end is an event and not a failed start. */
  hasBeenReady: boolean;
  /** Output lines that are not log lines: they explain a failed start. */
  readonly plainLines: string[];
}

/** Runs the nodes of a logical broker as processes on this machine. */
export class LocalCluster {
  readonly #options: LocalClusterOptions;
  readonly #view: ClusterView;
  readonly #members = new Map<string, Member>();
  readonly #pollTimer: NodeJS.Timeout;
  #isReady = false;
  #isStopping = false;

  constructor(options: LocalClusterOptions) {
    this.#options = options;
    this.#view = new ClusterView(
      options.layout.map(({ id }) => id),
      () => performance.now(),
    );
    for (const layout of options.layout) {
      const process = this.#spawn(layout);
      this.#members.set(layout.id, { layout, process, hasBeenReady: false, plainLines: [] });
    }
    this.#pollTimer = setInterval(() => this.#pollAll(), pollMs);
  }

  get uri(): string {
    return clusterUri(this.#options.layout);
  }

  /** The current master. */
  get master(): string | null {
    return this.#view.master;
  }

  get summary(): string {
    return this.#view.summary;
  }

  /** Kills the master with SIGKILL. */
  async killMaster(): Promise<void> {
    const member = this.#findMaster('kill');
    if (member === null) return;
    const { id } = member.layout;
    this.#say(this.#view.recordCondition(id, 'down', 'was killed (SIGKILL)'));
    await member.process.kill();
  }

  /** Whether any node is down or paused. */
  get needsRevival(): boolean {
    return this.#view.nodes.some(({ condition }) => condition === 'down' || condition === 'paused');
  }

  get isDown(): boolean {
    return this.#view.nodes.every(({ condition }) => condition === 'down');
  }

  /** Kills all nodes with SIGKILL. */
  async killAll(): Promise<void> {
    for (const id of this.#members.keys()) this.#view.recordCondition(id, 'down', 'was killed (SIGKILL)');
    await Promise.all([...this.#members.values()].map(({ process }) => process.kill()));
  }

  /** Pauses the master with SIGSTOP. */
  pauseMaster(): void {
    if (!hasSignals()) return this.#say('this system cannot pause a process');
    const member = this.#findMaster('pause');
    if (member === null) return;
    member.process.pause();
    this.#say(this.#view.recordCondition(member.layout.id, 'paused', 'was paused (SIGSTOP)'));
  }

  /** Restarts nodes that are down, and resumes paused ones. */
  async revive(): Promise<void> {
    const stopped = this.#view.nodes.filter(({ condition }) => condition === 'down' || condition === 'paused');
    if (stopped.length === 0) this.#say('all nodes are running');
    for (const { id, condition } of stopped) {
      const member = this.#members.get(id) as Member;
      if (condition === 'paused') {
        member.process.resume();
        this.#say(this.#view.recordCondition(id, 'running', 'was resumed (SIGCONT)'));
      } else {
        // The old process must have ended before a new one with the same name starts.
        await member.process.kill();
        if (this.#isStopping) return;
        member.process = this.#spawn(member.layout);
        this.#say(this.#view.recordCondition(id, 'starting', 'was restarted'));
      }
    }
  }

  /** Stops all nodes cleanly. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    clearInterval(this.#pollTimer);
    await Promise.all([...this.#members.values()].map(({ process }) => process.stop(stopTimeoutMs)));
  }

  #say(line: string | null): void {
    if (line !== null) this.#options.say(line);
  }

  #findMaster(verb: string): Member | null {
    const id = this.#view.master;
    if (id === null) this.#say(`there is no master to ${verb}`);
    return id === null ? null : (this.#members.get(id) as Member);
  }

  #spawn(layout: NodeLayout): NodeProcess {
    const { id } = layout;
    const { command, data, config } = this.#options;
    const args = nodeArguments(layout, this.#options.layout, join(data, id));
    return new NodeProcess({
      command,
      args: config === undefined ? args : [...args, '--config', config],
      logFile: join(data, `${id}.log`),
      onLine: (text) => this.#handleLine(id, text),
      onExit: (how) => this.#handleExit(id, how),
    });
  }

  #handleLine(id: string, text: string): void {
    const member = this.#members.get(id) as Member;
    const line = parseNodeLogLine(text);
    if (line === null) {
      member.plainLines.push(text);
      if (member.hasBeenReady) this.#say(`${id}: ${text}`);
      return;
    }
    if (line.message === 'ready') {
      member.hasBeenReady = true;
      member.plainLines.length = 0;
    }
    if (line.message === 'ready' || line.message === 'role') {
      this.#handleRole(id, line.fields['role'], line.fields['master']);
    } else if (SHOWN_LEVELS.has(line.level) && !this.#isStopping) {
      this.#say(`${id}: ${line.level}: ${formatNodeLogLine(line)}`);
    }
  }

  #handleRole(id: string, role: unknown, master: unknown): void {
    if (typeof role !== 'string' || this.#isStopping) return;
    this.#say(this.#view.recordRole(id, role, typeof master === 'string' ? master : null));
    if (this.#isReady || this.#view.master === null) return;
    this.#isReady = true;
    void this.#announceWhenOpen();
  }

  /** Calls `onReady` when all nodes accept clients. The slaves open their ports only a moment after the election. */
  async #announceWhenOpen(): Promise<void> {
    const untilMs = performance.now() + portsWaitMs;
    for (const { layout } of this.#members.values())
      while (!this.#isStopping && performance.now() < untilMs && !(await isReady(layout))) await sleep(portsCheckMs);
    if (!this.#isStopping) this.#options.onReady();
  }

  #handleExit(id: string, how: string): void {
    const member = this.#members.get(id) as Member;
    if (this.#isStopping || this.#view.node(id).condition === 'down') return;
    if (!member.hasBeenReady) {
      this.#options.onStartFailure(`node ${id} did not start: it ${how}\n${member.plainLines.join('\n')}`.trim());
      return;
    }
    this.#say(this.#view.recordCondition(id, 'down', how));
  }

  #pollAll(): void {
    for (const { id, condition } of this.#view.nodes) {
      const member = this.#members.get(id);
      if (condition === 'running' && member !== undefined) this.#poll(member.layout);
    }
  }

  #poll({ id, admin }: NodeLayout): void {
    const request = get(`http://${admin}/api/v1/status`, { timeout: pollMs, agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
      response.on('error', () => {});
      response.on('end', () => {
        if (response.statusCode !== 200) return;
        const { role, master } = JSON.parse(text) as { role?: unknown; master?: unknown };
        this.#handleRole(id, role, master);
      });
    });
    // A missing answer is ignored: the process, its log and the other nodes report problems.
    request.on('timeout', () => request.destroy()).on('error', () => {});
  }
}

function isReady({ admin }: NodeLayout): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get(`http://${admin}/readyz`, { timeout: pollMs, agent: false }, (response) => {
      resolve(response.on('error', () => {}).resume().statusCode === 200);
    });
    request.on('timeout', () => request.destroy()).on('error', () => resolve(false));
  });
}

/** A line of a node's log, with the parts that the cluster runner uses. */
export interface NodeLogLine {
  readonly level: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

const COMMON_FIELDS = new Set(['level', 'time', 'broker', 'node', 'msg', 'stack']);

/** Returns null for output that is not a log line; it is shown unchanged. */
export function parseNodeLogLine(line: string): NodeLogLine | null {
  const parsed = line.startsWith('{') ? parseJsonOrNull(line) : null;
  if (!isObject(parsed)) return null;
  const { level, msg } = parsed;
  if (typeof level !== 'string' || typeof msg !== 'string') return null;
  const fields = Object.fromEntries(Object.entries(parsed).filter(([name]) => !COMMON_FIELDS.has(name)));
  return { level, message: msg, fields };
}

/** Example: `message (name value, name value)`. */
export function formatNodeLogLine({ message, fields }: NodeLogLine): string {
  const shownFields = Object.entries(fields).filter(([, value]) => value !== null);
  if (shownFields.length === 0) return message;
  return `${message} (${shownFields.map(([name, value]) => `${name} ${String(value)}`).join(', ')})`;
}
