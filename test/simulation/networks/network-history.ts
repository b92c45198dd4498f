import type { Frame } from '@lockstep/stomp-server/codec';

import { History, topicChannel } from '../../history/history.ts';
import type { Delivery, Excuse, HistoryEvent, SentMessage, WithoutTime } from '../../history/history.ts';
import { idOf } from '../sim-workload.ts';
import type { EventCounter } from '../event-counter.ts';
import type { NetworkLog } from './link-watch.ts';

/** A consumer or subscription, as the history knows it. */
export interface Reader extends Pick<Delivery, 'consumer' | 'mayReturn'> {
  readonly broker: string;
  /** The destinations that its subscription covers. */
  readonly wanted: readonly string[];
}

/**
 * The history of all clients of a network, and what operators have done to it. A message has another `message-id` at
 * each broker, so only its body identifies it.
 */
export class NetworkHistory extends History {
  /** For each repair, the messages that it may have lost, and the most that its report admits. */
  readonly repairs: { readonly destroyed: ReadonlySet<string>; readonly reportedMax: number }[] = [];
  /** By queue, the acknowledgements that restored brokers had counted since their backups. */
  readonly forgottenAcks: Map<string, number> = new Map();
  /** The messages that waited for their receipts when a repair took an interrupted write for a lost end. */
  readonly torn: string[] = [];
  /** A repair has lost the entry with which a broker began to count. */
  hasLostCounts = false;
  readonly #hasSingleRoutes: boolean;
  readonly #events: EventCounter;
  readonly #log: NetworkLog | null;
  readonly #sent = new Map<string, SentMessage>();
  readonly #unconfirmed = new Set<string>();
  readonly #excused = new Set<string>();

  constructor(hasSingleRoutes: boolean, events: EventCounter, log: NetworkLog | null) {
    super();
    [this.#hasSingleRoutes, this.#events, this.#log] = [hasSingleRoutes, events, log];
  }

  override add(event: WithoutTime<HistoryEvent>): void {
    super.add(event);
    this.#log?.('history', JSON.stringify(event));
    if (event.type === 'confirmed') this.#unconfirmed.delete(event.id);
    if (event.type !== 'sent' || this.#sent.has(event.id)) return;
    this.#sent.set(event.id, event);
    this.#unconfirmed.add(event.id);
    this.#events.count('messages sent');
  }

  received({ broker, wanted, ...reader }: Reader, frame: Frame): void {
    const [id, destination] = [idOf(frame), frame.header('destination') ?? ''];
    const channel = channelOf(destination);
    const isLocal = this.#sent.get(id)?.broker === broker;
    const kind = channel === topicChannel ? 'topic' : 'queue';
    this.#events.count(`${kind} messages delivered ${isLocal ? 'where they were sent' : 'elsewhere'}`);
    const isMarked = frame.header('redelivered') === 'true';
    // If several routes lead to a broker, a change of demand can switch between them, and reorder messages.
    const isUnordered = !this.#hasSingleRoutes && !isLocal;
    this.add({ type: 'delivered', id, channel, ...reader, isMarked, isUnordered, address: { destination, wanted } });
  }

  excuse(excuse: Excuse, ids: Iterable<string>): void {
    for (const id of ids) {
      // Requests and replies have checks of their own.
      if (!this.#sent.has(id)) continue;
      this.add({ type: 'excused', id, excuse });
      if (!this.#excused.has(id)) this.#events.count('messages with an excuse');
      this.#excused.add(id);
    }
  }

  isOfTopic(id: string): boolean {
    return this.#sent.get(id)?.channel === topicChannel;
  }

  isExcused(id: string): boolean {
    return this.#excused.has(id);
  }

  /** The messages that producers at this broker will send again when their connections end. */
  unconfirmedAt(broker: string): readonly string[] {
    return [...this.#unconfirmed].filter((id) => this.#sent.get(id)?.broker === broker);
  }
}

export function channelOf(destination: string): string {
  return destination.startsWith('/topic/') ? topicChannel : destination;
}
