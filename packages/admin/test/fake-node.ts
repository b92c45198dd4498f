import type { AdvisoryEvent } from '@lockstep/core';
import type { BrokerId, NodeId } from '@lockstep/kernel';

import type { MemberChangeResult } from '@lockstep/raft-log';

import type {
  Alarm,
  BrokerNodeOptions,
  ExportBlock,
  FeedListener,
  MembersAnswer,
  MembersChange,
  NodeRole,
  NodeStatus,
  PublishOutcome,
  QueueAdminResult,
  OperatorServices,
  RunningNode,
} from '@lockstep/node';
import { leaveReasons } from '@lockstep/core';
import type { QueueAccount } from '@lockstep/core';
import { DurationCounts, headLine } from '@lockstep/node';

const waiting = { waitingMessages: 3, waitingBytes: 300, droppedMessages: 0 };
const client = { node: 'b' as NodeId, client: '127.0.0.1:5000' };
const connection = { id: 'b-1-1', ...client, user: 'ann', subscriptions: 1, unsettled: 2, unsentBytes: 0 };
const subscription = {
  destination: '/topic/t',
  connection: 'b-1-1',
  subscription: 1,
  ...client,
  unsettled: 2,
  ...waiting,
};

const topicDrop = {
  topic: '/topic/t',
  reason: 'displaced',
  cause: 'backlog-limit',
  messages: 7,
  lastMs: 1_790_000_000_000,
  text: 'too many waited',
} as const;

const noneLeft = Object.fromEntries(leaveReasons.map((reason) => [reason, 0])) as QueueAccount['left'];
const account = { entered: 9, left: { ...noneLeft, acknowledged: 3, displaced: 4 } };

const link = {
  ...({ name: 'lyon', state: 'open', peer: 'lyon', downSinceMs: null, lastError: null } as const),
  bound: 2,
  handedOver: 40,
  taken: 7,
  ...({ configured: 'here', uri: 'tcp://127.0.0.1:61613', duplex: true } as const),
};

const alarm: Alarm = {
  ...({
    code: 'link-down',
    severity: 'warning',
    about: 'lyon',
    node: 'a' as NodeId,
    sinceMs: 1_790_000_000_000,
  } as const),
  reason: 'link lyon is down',
  remedy: 'start the other broker',
};

const backlog = { broker: 'nice', durableSubscriptions: 1, messages: 4, bytes: 40, sinceMs: 1_790_000_000_000 };

/** The cursor of a further page. */
const cursor = Buffer.from(JSON.stringify([0, '/queue/a'])).toString('base64url');

/** A node without a broker. It records what it is asked, and returns the results that a test sets. */
export class FakeNode implements RunningNode {
  readonly listeners: RunningNode['listeners'];
  readonly peerAddress: RunningNode['peerAddress'];
  readonly failureListeners: ((error: Error) => void)[] = [];
  readonly services: OperatorServices = this;
  readonly hosts: OperatorServices['hosts'] = { list: () => [] };
  role: NodeRole = 'master';
  ready = true;
  stops = 0;
  readonly #options: Pick<BrokerNodeOptions, 'broker' | 'node'>;

  constructor(
    options: Pick<BrokerNodeOptions, 'broker' | 'node'> = { broker: 'paris' as BrokerId, node: 'a' as NodeId },
    bound: { listeners?: RunningNode['listeners']; peers?: RunningNode['peerAddress'] } = {},
  ) {
    this.#options = options;
    this.listeners = bound.listeners ?? [];
    this.peerAddress = bound.peers ?? null;
  }

  status(): NodeStatus {
    const { broker, node } = this.#options;
    const master = this.role === 'master' ? node : null;
    const self = { id: node, address: '127.0.0.1:1', role: this.role, matchIndex: 7, lagEntries: 0, alive: true };
    const indices = { term: 3, commitIndex: 7, lastIndex: 9 };
    const failover = 'failover:(tcp://127.0.0.1:61613)';
    return {
      broker,
      node,
      role: this.role,
      master,
      ...indices,
      members: [self],
      version: '1',
      connections: 0,
      producers: { held: 1, parkedBytes: 2048, holds: 5, refused: { 'queue-full': 3 } },
      droppedReplies: 0,
      failover,
      disk: { ownBytes: 1000, freeBytes: 2000, totalBytes: 4000 },
      masters: [],
    };
  }

  readonly isBehind = false;

  logStatus(): ReturnType<RunningNode['logStatus']> {
    const { node } = this.#options;
    const still = {
      waitingFor: [],
      raft: null,
      leading: false,
      appliedIndex: 0,
      level: 1,
      removed: false,
      members: [],
    };
    return { node, clusterId: null, state: 'blank', ...still };
  }

  queues(): ReturnType<RunningNode['queues']> {
    return [
      {
        name: '/queue/a',
        depth: 2,
        bytes: 10,
        consumers: 1,
        unsettled: 1,
        paused: false,
        topic: null,
        inPerSecond: 3.4,
        outPerSecond: 0,
        consumedPerSecond: 0,
        destroyedPerSecond: 0,
      },
    ];
  }

  readonly queueAdmin: OperatorServices['queueAdmin'] = {
    contents: async () => ({ through: 9, ready: 2, freedBytes: 80, held: 1, newer: 0 }),
    list: async (query) => {
      this.asked.push(JSON.stringify(query));
      const [page = [], ...rest] = query.after === null ? [this.queues(), ...this.furtherPages] : this.furtherPages;
      return { items: page, matched: 1, next: rest.length > 0 ? cursor : null };
    },
    listLocal: async () => ({ items: this.queues(), matched: 1, next: null }),
    localAccounts: async () => ({ total: account, queues: [{ name: '/queue/a', ...account }] }),
    queue: async (name) => {
      const known = this.queues().find((one) => one.name === name);
      return known === undefined ? null : { ...known, ready: 1, by: this.status().node, confirmed: this.ready };
    },
    carryOut: async (request) => {
      this.asked.push(JSON.stringify(request));
      return this.queueAdminResult;
    },
    page: async (query) => {
      this.asked.push(JSON.stringify(query));
      return this.ready ? { queue: query.queue, messages: [], next: null } : null;
    },
  };
  readonly clients: OperatorServices['clients'] = {
    forgetLogins: async () => {},
    all: async (what) => {
      const topic = { name: '/topic/t', consumers: 2, ...waiting };
      const row = { connections: connection, subscriptions: subscription, topics: topic }[what];
      return { items: [row as never], missing: this.missing };
    },
    list: async (what, query) => {
      this.asked.push(JSON.stringify({ what, ...query }));
      return { page: { items: [], matched: 0, next: null }, missing: this.missing };
    },
    local: async () => ({
      connections: [connection],
      topics: { items: [{ name: '/topic/t', consumers: 2, ...waiting }], matched: 1, next: null },
    }),
    close: async (id) => id === connection.id,
  };
  readonly topicDrops: OperatorServices['topicDrops'] = {
    local: { list: () => [topicDrop], totals: { displaced: 7, expired: 0, dropped: 0 } },
    list: async () => ({ items: [topicDrop], missing: this.missing }),
  };
  readonly imported: string[] = [];
  readonly imports: OperatorServices['imports'] = {
    take: ({ text, last }) => {
      this.imported.push(last ? `${text}end` : text);
      if (text.includes('busy')) return Promise.resolve({ done: false, why: 'busy', reason: 'another import' });
      return Promise.resolve({ done: true, messages: this.imported.length });
    },
  };
  readonly comparisons: OperatorServices['comparisons'] = {
    compare: async () => ({ done: true, basis: null, answers: null }),
  };
  readonly backups: OperatorServices['backups'] = {
    begin: async () => {
      if (!this.ready) return null;
      async function* blocks(): AsyncGenerator<ExportBlock, void> {
        yield { text: `${headLine('paris')}\n`, messages: 0 };
        throw new Error('the disk hummed');
      }
      return { from: 'b' as NodeId, blocks: blocks() };
    },
  };
  readonly clocks: OperatorServices['clocks'] = {
    list: async () => {
      const items = [{ node: 'a' as NodeId, isMaster: true, clockMs: 1_790_000_000_000, brokerMs: 1_790_007_200_000 }];
      return { items, missing: this.missing };
    },
    set: async ({ force }) => {
      this.asked.push(JSON.stringify({ force }));
      return force
        ? { done: true, byMs: -7_200_000 }
        : { done: false, why: 'refused', reason: 'messages would expire' };
    },
  };
  readonly appliedSettings: RunningNode['appliedSettings'] = {
    current: { revision: 0, atMs: 0, author: '', changes: '', document: '{}' },
    revisions: [],
    isKnown: true,
    isCaughtUp: true,
    follow() {},
  };

  readonly settings: OperatorServices['settings'] = {
    localRevisions: [],
    read: async () => ({ value: this.appliedSettings.current, confirmed: true }),
    history: async () => ({ value: [], confirmed: true }),
    readForChange: async () => this.appliedSettings.current,
    check: async () => ({ items: [], missing: [] }),
    checkWitnesses: async () => [],
    add: async () => ({ done: true, pending: [] }),
  };

  readonly hostRemovals = {} as OperatorServices['hostRemovals'];
  readonly effects: OperatorServices['effects'] = {
    ownerOf: () => null,
    find: () => Promise.reject(new Error('a node without a broker has no settings')),
  };

  readonly branches: OperatorServices['branches'] = { list: () => [], decide: async () => ({ done: true }) };

  readonly schedules: OperatorServices['schedules'] = {
    list: async () => [
      {
        id: '17',
        name: 'tick',
        timeZone: '',
        destination: '/topic/tick',
        nextMs: 1_790_000_000_000,
        delayMs: 0,
        periodMs: 5000,
        repeat: null,
        cron: '',
      },
    ],
    remove: async (id) => {
      this.asked.push(`remove job ${id}`);
      return id === '17' ? { done: true } : { done: false, why: 'not-found', reason: `there is no schedule ${id}` };
    },
  };
  readonly publisher: OperatorServices['publisher'] = {
    publish: async ({ destination, headers, body }) => {
      this.asked.push(JSON.stringify({ destination, headers, body: Buffer.from(body).toString() }));
      return this.published;
    },
  };
  measurements(): ReturnType<RunningNode['measurements']> {
    const [receipt, endToEnd, replication] = [new DurationCounts(), new DurationCounts(), new DurationCounts()];
    receipt.add(0.7, 3);
    endToEnd.add(20);
    replication.add(3);
    const times = { receipt, endToEnd, replication: new Map([['b' as NodeId, replication]]) };
    const refused = { connections: 0, halfSent: 0 };
    const amounts = { messages: 2, bytes: 10 };
    return {
      counts: { received: 11, delivered: 12 },
      times,
      amounts,
      stateBytes: 1600,
      duplicateWindowMs: 2500,
      expired: 5,
      refused,
    };
  }
  published: PublishOutcome = { done: true };
  readonly alarms: OperatorServices['alarms'] = {
    local: [alarm],
    list: async () => ({ items: [alarm], missing: this.missing }),
  };
  readonly events: OperatorServices['events'] = {
    subscribe: (listener) => {
      this.eventListeners.add(listener);
      listener('alarms', '[]');
      return () => void this.eventListeners.delete(listener);
    },
  };
  readonly eventListeners: Set<FeedListener> = new Set();
  readonly history: OperatorServices['history'] = {
    ofBroker: (spanMs) => [
      { atMs: 1_790_000_000_000, spanMs, messages: 2, receivedPerSecond: 0.5, deliveredPerSecond: 3 },
    ],
    ofQueue: () => [],
  };
  readonly backlogs: OperatorServices['backlogs'] = {
    list: async () => (this.ready ? [backlog] : null),
    discard: async (broker) => {
      this.asked.push(`discard ${broker}`);
      return broker === backlog.broker
        ? { done: true, messages: backlog.messages }
        : { done: false, why: 'not-found', reason: 'nothing is kept for it' };
    },
    handOver: async (broker) => {
      this.asked.push(`hand over ${broker}`);
      return { done: true, topics: 1 };
    },
    discardOversized: async (broker) => {
      this.asked.push(`discard oversized ${broker}`);
      return { done: true, messages: 1 };
    },
  };
  readonly links: OperatorServices['links'] = {
    details: [link],
    reload: (settings) => this.asked.push(JSON.stringify({ links: settings.map(({ name }) => name) })),
    list: async () => (this.ready ? [link] : null),
    execute: async (request) => {
      this.asked.push(JSON.stringify(request));
      return request.link === link.name ? { done: true } : { done: false, why: 'not-found', reason: 'there is none' };
    },
  };
  /** Pages of the list of queues after the first one, which has `queues()`. */
  furtherPages: readonly ReturnType<RunningNode['queues']>[] = [];
  missing: readonly NodeId[] = [];
  queueAdminResult: QueueAdminResult = { done: true, messages: 3 };

  /** The requests to this node, as JSON. */
  readonly asked: string[] = [];
  outcome: MemberChangeResult = { done: true };

  async members(): Promise<MembersAnswer> {
    const { node, members } = this.status();
    return { by: node, confirmed: true, members: members.map((member) => ({ ...member, part: 'voter' })) };
  }

  async changeMembers(change: MembersChange): Promise<MemberChangeResult> {
    this.asked.push(JSON.stringify(change));
    return this.outcome;
  }

  publishAdvisory(event: AdvisoryEvent): void {
    this.asked.push(JSON.stringify(event));
  }

  async transfer(to: NodeId | null): Promise<MemberChangeResult> {
    this.asked.push(JSON.stringify({ transfer: to }));
    return this.outcome;
  }

  async takeOver(request: Parameters<RunningNode['takeOver']>[0]): ReturnType<RunningNode['takeOver']> {
    this.asked.push(JSON.stringify({ takeover: request }));
    const [leader, former] = ['d', 'a'] as [NodeId, NodeId];
    return this.outcome.done
      ? { done: true, leader, position: 7, reachedMs: null, lacking: 0, members: [leader], former: [former] }
      : this.outcome;
  }

  async explain(subject: string): ReturnType<RunningNode['explain']> {
    this.asked.push(subject);
    const { node: by } = this.status();
    const reasons = [{ code: 'no-consumer', text: 'nobody has subscribed: start a consumer', ready: 2 }] as const;
    return subject === ''
      ? null
      : { subject, kind: 'queue', by, confirmed: this.ready, summary: '2 messages', reasons };
  }

  readiness(): ReturnType<RunningNode['readiness']> {
    const waiting = { clients: 3, forMs: 1200, closedInMs: 18_800 };
    return this.ready ? { ready: true, reason: 'master' } : { ready: false, reason: 'no master is known', waiting };
  }

  onFailure(listener: (error: Error) => void): void {
    this.failureListeners.push(listener);
  }

  onRoleChange(): void {}

  stop(): Promise<void> {
    this.stops += 1;
    return Promise.resolve();
  }
}
