import type { SeriesId } from '@lockstep/core';
import type { Network } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { EventCounter } from '../event-counter.ts';
import { InvariantViolation } from '../invariants.ts';
import { watchedNetwork } from '../sessions/watched-network.ts';
import { bodyText } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import type { LinkPlan } from './network-scenario.ts';

/** The greatest number of transfers that a message can need while consumers move between brokers. */
const transfersMax = 64;

/** The fields of a link's control messages that the checks need. */
interface Control {
  readonly type: string;
  readonly advert?: {
    readonly isLastPart?: boolean;
    readonly brokers: readonly { readonly ways: readonly { readonly path: string[] }[] }[];
  };
  readonly series?: SeriesId;
  readonly refused?: readonly { readonly number: number }[];
  readonly progress?: { readonly id: SeriesId; readonly refused: NonNullable<Control['refused']> };
}

/** Adds a line about a node, a link or a client to the log of a run. */
export type NetworkLog = (subject: string, text: string) => void;

function describeFrame(frame: Frame): string {
  const destination = frame.header('destination');
  if (destination === undefined || destination === '/link') return bodyText(frame) || frame.command;
  const headers = ['number', 'path', 'to', 'redelivered'].flatMap((name) => {
    const value = frame.header(`lockstep-${name}`);
    return value === undefined ? [] : [`${name}:${value}`];
  });
  return [idOf(frame), destination, ...headers].join(' ');
}

function seriesText({ incarnation, opened, broker, link }: SeriesId): string {
  return `${incarnation} ${opened} ${broker} ${link}`;
}

/** The transfers of one series. */
interface Series {
  readonly to: string;
  /** By number. */
  readonly messages: Map<number, { readonly id: string; readonly destination: string }>;
  /** The sender has committed the answers up to this number. */
  settled: number;
}

/** Reads all frames of all links, at the side that has accepted the connection. */
export class LinkWatch {
  /** The first broken rule. */
  violation: InvariantViolation | null = null;
  /** The number of frames so far, without heart-beats. */
  frames = 0;
  /** The destinations of the messages that were sent to each broker. */
  readonly arrivals: Map<string, Set<string>> = new Map();
  readonly #links: readonly LinkPlan[];
  readonly #events: EventCounter;
  readonly #log: NetworkLog | null;
  /** The messages that a broker has refused, and the later ones of their topics, which the link may have held back. */
  readonly delayed: Set<string> = new Set();
  /** As `BROKER DESTINATION`. */
  readonly #refusedDestinations = new Set<string>();
  readonly #series = new Map<string, Series>();
  /** The latest series of each link and direction. */
  readonly #current = new Map<string, Series>();
  /** The number of transfers of each message. */
  readonly #transfers = new Map<string, number>();
  /** The last settled number of each series that an operator has released. */
  readonly #released = new Map<string, number>();

  constructor(links: readonly LinkPlan[], events: EventCounter, log: NetworkLog | null) {
    this.#log = log;
    this.#links = links;
    this.#events = events;
  }

  /** Observes the links that other brokers open at this port of the broker's node. */
  network(broker: string, network: Network, port: number): Network {
    return watchedNetwork(network, port, () => {
      let [peer, link] = ['', ''];
      return {
        frameReceived: (frame) => {
          if (frame.command !== 'CONNECT') return this.#read(frame, link, peer, broker);
          ({ from: peer, name: link } = this.#links.find(({ name }) => name === frame.header('lockstep-link'))!);
        },
        frameSent: (frame) => this.#read(frame, link, broker, peer),
        bytesReceived() {},
        readingPaused() {},
        closedByNode() {},
        connectionClosed() {},
      };
    });
  }

  /** An operator takes back the messages of the series after this number. */
  release(id: SeriesId, settled: number): void {
    if (!this.#released.has(seriesText(id))) this.#released.set(seriesText(id), settled);
  }

  /** The messages that an operator has taken back although the other broker may have had them, once for each time. */
  get released(): readonly string[] {
    return [...this.#released].flatMap(([series, settled]) => idsAfter(this.#series.get(series), settled));
  }

  /** The messages that were sent to the broker, and that their senders may still have. */
  unsettledAt(broker: string): readonly string[] {
    return [...this.#current.values()].filter(({ to }) => to === broker).flatMap((one) => idsAfter(one, one.settled));
  }

  #read(frame: Frame, link: string, from: string, to: string): void {
    this.frames++;
    const destination = frame.header('destination');
    this.#log?.(`${from}>${to}`, describeFrame(frame));
    if (frame.command === 'ERROR') this.#events.count(`links closed: ${frame.header('message')}`);
    else if (destination === '/link') this.#readControl(JSON.parse(bodyText(frame)) as Control, link, from, to);
    else if (destination !== undefined) this.#readMessage(frame, destination, from, to);
  }

  #readControl(control: Control, link: string, from: string, to: string): void {
    const { type, advert, series, progress, refused = progress?.refused ?? [] } = control;
    if (type === 'begin') this.#current.set(`${link} ${from}`, this.#seriesOf(seriesText(series!), to));
    if (advert?.isLastPart === true) this.#events.count('announcements in parts');
    if (type === 'ended') this.#events.count('series ended');
    if (refused.length > 0) this.#events.count('transfers refused');
    const answered =
      progress === undefined ? this.#current.get(`${link} ${to}`) : this.#series.get(seriesText(progress.id));
    for (const { id, destination } of refused.flatMap(({ number }) => answered?.messages.get(number) ?? [])) {
      this.delayed.add(id);
      this.#refusedDestinations.add(`${from} ${destination}`);
    }
    for (const { path } of advert?.brokers.flatMap(({ ways }) => ways) ?? [])
      if (new Set([to, ...path]).size <= path.length)
        this.#report('no route has a loop', `${from} announces the route ${path.join()} to ${to}`);
  }

  #readMessage(frame: Frame, destination: string, from: string, to: string): void {
    this.arrivals.getOrInsertComputed(to, () => new Set()).add(destination);
    const series = frame.header('lockstep-series');
    if (series === undefined) return this.#events.count('non-persistent messages passed');
    const [id, number] = [idOf(frame), Number(frame.header('lockstep-number'))];
    const known = this.#seriesOf(series, to);
    known.settled = Math.max(known.settled, Number(frame.header('lockstep-settled')));
    if (known.messages.get(number)?.id === id) return this.#events.count('transfers repeated');
    known.messages.set(number, { id, destination });
    if (destination.startsWith('/topic/') && this.#refusedDestinations.has(`${to} ${destination}`))
      this.delayed.add(id);
    const transfers = (this.#transfers.get(id) ?? 0) + 1;
    this.#transfers.set(id, transfers);
    this.#events.count('transfers');
    const path = frame.header('lockstep-path')?.split(',') ?? [];
    if (path.includes(to)) this.#events.count('transfers back to a broker on the path');
    if (transfers > transfersMax)
      this.#report('no message loops', `${id} goes from ${from} to ${to}, in its transfer ${transfers}`);
  }

  #seriesOf(name: string, to: string): Series {
    return this.#series.getOrInsertComputed(name, () => ({ to, messages: new Map(), settled: 0 }));
  }

  #report(invariant: string, detail: string): void {
    this.violation ??= new InvariantViolation(invariant, detail);
  }
}

function idsAfter(series: Series | undefined, settled: number): readonly string[] {
  return [...(series?.messages ?? [])].filter(([number]) => number > settled).map(([, { id }]) => id);
}
