import { passAll } from '@lockstep/core';
import { SimRandom } from '@lockstep/testkit';

import { NetworkDemand } from '../../src/demand/network-demand.ts';
import type { LinkInput, LinkOptions } from '../../src/protocol/link-types.ts';
import { Link } from '../../src/protocol/link.ts';
import type { LinkAction, LinkMessage } from '../../src/protocol/messages.ts';
import type { BenchStore, Mail } from './bench-store.ts';

const defaults = {
  filter: passAll,
  inFlightMax: 100,
  messageBytesMax: Infinity,
  bytesPerSecondMax: Infinity,
  statics: [],
  reconnect: { ms: 100, msMax: 10_000 },
  refusalPause: { ms: 1000, msMax: 30_000 },
  announceEveryMs: 0,
  announcedRoutesMax: 1000,
  rerouteAfterMs: 1000,
} as const;

/** One broker's side of a link, with a log that commits at once. */
export class Side {
  readonly state: BenchStore;
  readonly demand: NetworkDemand;
  readonly link: Link<Mail>;
  readonly outbox: LinkMessage<Mail>[] = [];
  readonly closed: string[] = [];
  /** Messages that the remote side refused, each with the reason. */
  readonly refused: string[] = [];
  nowMs = 0;
  wantsToConnect = false;
  room = 100;
  /** The number of messages that this side can still store. */
  free: () => number = () => this.room;
  refuses: 'gone' | 'message' | 'destination' | null = null;
  isTwin = false;
  /** The log refuses everything. */
  losesProposals = false;

  constructor(state: BenchStore, connects: boolean, options: Partial<LinkOptions> = {}) {
    this.state = state;
    const { broker, incarnation, position } = state;
    this.demand = new NetworkDemand({ broker, incarnation, mastership: position, networkTtl: 8 });
    const self = { broker, incarnation };
    this.link = new Link<Mail>(
      { ...defaults, self, name: 'l', connects, sends: true, takes: true, checksInvariants: true, ...options },
      this.demand,
      {
        bound: () => state.series,
        received: (lane) => state.received.get(lane)?.progress,
        isWanted: ({ destination }) => this.demand.routesFor(destination).length > 0,
        latestIncarnation: () => state.series?.peer.incarnation ?? 0,
        isOfTopic: () => true,
        refusalFor: () => this.refuses,
        sharedRefusals: () => [],
        receiverCapacities: () => [
          {
            creditKey: '/queue/q',
            freeCapacity: this.free(),
            totalCapacity: this.room,
            forwardable: 0,
            arriving: 0,
            queueRoom: Infinity,
          },
        ],
        countBinding: () => 0,
        canReroute: () => false,
        hasMemoryFor: () => true,
        receiverOf: ({ broker, incarnation }) => ({ broker, incarnation }),
        isTwin: () => this.isTwin,
      },
      new SimRandom(1),
      0,
    );
  }

  step(input: LinkInput<Mail>): void {
    const actions: LinkAction<Mail>[] = [];
    this.link.step(input, this.nowMs, actions);
    for (const action of actions) this.#act(action);
  }

  /** Messages of the queue that are in the store, bound or not. */
  get stored(): readonly string[] {
    return [...(this.state.queues.get('/queue/q')?.values() ?? [])].map(({ mail }) => mail.id);
  }

  /** Puts messages into the queue, and binds them to the link. */
  bind(...ids: readonly string[]): void {
    for (const id of ids)
      this.state.bind(this.state.enqueue({ id, destination: '/queue/q', path: [], origin: '', to: [] }));
    this.step({ type: 'tick' });
  }

  #act(action: LinkAction<Mail>): void {
    switch (action.type) {
      case 'connect':
        this.wantsToConnect = true;
        break;
      case 'close':
        this.closed.push(action.reason);
        break;
      case 'send':
        this.outbox.push(action.message);
        break;
      case 'sendBound':
        this.outbox.push({ ...action, type: 'handOver', message: this.state.series!.at(action.number)!.mail });
        break;
      case 'propose':
        if (this.losesProposals) break;
        if (action.command.type === 'settleSeries' || action.command.type === 'endSeries')
          for (const { number, reason } of action.command.refused) {
            // A message that was settled before is not bound any more, and its refusal is already in `refused`.
            const bound = this.state.series!.at(number);
            if (bound !== undefined) this.refused.push(`${bound.mail.id} ${reason}`);
          }
        this.state.apply(action.command);
        this.step({ type: 'tick' });
        break;
      case 'renewIncarnation':
      case 'passOn':
        break;
    }
  }
}

/** Exchanges messages until both sides are idle, or `until` returns true. */
export function talk(one: Side, other: Side, until: () => boolean = () => false): void {
  while (one.outbox.length + other.outbox.length > 0) {
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const) {
      const message = from.outbox.shift();
      if (message !== undefined) to.step({ type: 'received', message });
      if (until()) return;
    }
  }
}

export function connect(one: Side, other: Side): void {
  for (const side of [one, other]) side.step({ type: 'connected' });
  talk(one, other);
}

export function disconnect(one: Side, other: Side, refused: number | null = null): void {
  for (const side of [one, other]) {
    side.outbox.length = 0;
    side.step({ type: 'disconnected', reason: 'cut', refused });
  }
}
