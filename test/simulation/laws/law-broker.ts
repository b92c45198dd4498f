import type { QueueStatus } from '@lockstep/core';
import { hostOf, isTemporaryTopic, isNamedQueue, plainName } from '@lockstep/kernel';
import type { Logger } from '@lockstep/kernel';
import type { BrokerNode } from '@lockstep/node';
import type { SimWorld } from '@lockstep/testkit';

import type { Queues, QueueState } from './law-check.ts';
import { LawNode } from './law-node.ts';
import { nodeNames } from './run.ts';
import type { Run, Settings } from './run.ts';

/** The nodes of a broker, and what the checks remember of it. */
export class LawBroker {
  readonly members: LawNode[];
  queues: { readonly before: Queues | null; readonly after: Queues | null } = { before: null, after: null };
  /** An error that has ended a node. */
  failure: unknown = null;
  readonly #start: (name: string) => LawNode;
  /** `step`: the step in which the revision came into force. */
  readonly #revisions: { readonly revision: number; readonly step: number; readonly settings: Settings }[] = [];

  constructor(world: SimWorld, run: Run, name: string, log: ((node: string) => Logger) | null) {
    this.#start = (node) =>
      new LawNode(run, name, world.host(node), log?.(node) ?? null, (error) => (this.failure ??= error));
    this.members = nodeNames(run, name).map(this.#start);
  }

  get nodes(): readonly BrokerNode[] {
    return this.members.flatMap(({ node }) => node ?? []);
  }

  get isReady(): boolean {
    return this.members.every(({ node }) => node?.readiness().ready === true && node.appliedSettings.isCaughtUp);
  }

  member(index: number): LawNode {
    return this.members[index % this.members.length]!;
  }

  restart(index: number, how: 'kill' | 'crash'): void {
    this.member(index).process.host[how]();
    this.startAgain(index);
  }

  /** Starts a member whose process has ended. */
  startAgain(index: number): void {
    this.members[index % this.members.length] = this.#start(this.member(index).process.host.name);
  }

  noteSettings(step: number): void {
    for (const { appliedSettings } of this.nodes) {
      const { revision, document } = appliedSettings.current;
      if (revision > (this.#revisions.at(-1)?.revision ?? -1))
        this.#revisions.push({ revision, step, settings: JSON.parse(document) as Settings });
    }
  }

  settingsSince(step: number): readonly Settings[] {
    const first = this.#revisions.findLastIndex((one) => one.step < step);
    return this.#revisions.slice(Math.max(0, first)).map(({ settings }) => settings);
  }

  noteQueues(): void {
    const master = this.nodes.find(({ broker }) => broker.isMaster);
    this.queues = { before: this.queues.after, after: master === undefined ? null : readQueues(master) };
  }
}

function readQueues({ broker: { replica, status } }: BrokerNode): Queues {
  const declared = new Map<string, Record<string, string>>();
  for (const { kind, queue, ...fields } of replica.state.declarations.all()) {
    if (isTemporaryTopic(queue)) continue;
    const text = JSON.stringify({ ...fields, key: undefined, usedMs: undefined }).replaceAll('"', '');
    declared.set(queue, { ...declared.get(queue), [kind]: text });
  }
  const empty = [...replica.state.queues.values()].map(({ name }) => name).filter(isNamedQueue);
  const names = new Set([...status.queueNames(), ...status.accountNames(), ...declared.keys(), ...empty]);
  const stateOf = ({ name, topic, depth, bytes, stream, consumers, paused, account }: QueueStatus): QueueState => ({
    host: hostOf(name),
    name: plainName(name),
    declared: declared.get(name) ?? {},
    topic: topic && plainName(topic),
    depth,
    bytes,
    limits: stream ? { retain: stream.retain, retainForMs: stream.retainForMs, retainBytes: stream.retainBytes } : null,
    consumers,
    paused,
    outdated: (account?.left.outdated ?? 0) + (replica.state.queues.get(name)?.keys?.superseded.size ?? 0),
  });
  return new Map(status.queueStatuses([...names]).map((queue) => [queue.name, stateOf(queue)]));
}
