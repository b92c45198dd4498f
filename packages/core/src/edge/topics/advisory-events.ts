import type { SessionId } from '@lockstep/kernel';
import type { AdvisoryEvent } from '../../model/advisories.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import type { NodeOutbox } from '../nodes/node-outbox.ts';

/**
 * Only this many destinations of a session are tracked, the most recently used. The limit is needed because a responder
 * may send each reply to another queue, for as long as it stays connected.
 */
const destinationsMax = 1000;
/**
 * The memory for the tracked destinations of all sessions. Beyond this limit, a session's new destination replaces the
 * session's older ones.
 */
const bytesMax = 16 * 1024 * 1024;
const bytesPerName = 160;

const bytesOf = (to: string): number => 2 * to.length + bytesPerName * splitComposite(to).length;

/**
 * Tells the master of this node's events for advisories, as long as there are subscribers. Tracks which sessions send
 * to which destinations, starting with the first SEND after advisories have got a subscriber.
 */
export class AdvisoryEvents {
  readonly #outbox: NodeOutbox;
  readonly #bySession = new Map<SessionId, Set<string>>();
  readonly #counts = new Map<string, number>();
  #bytes = 0;
  #isEnabled = false;

  constructor(outbox: NodeOutbox) {
    this.#outbox = outbox;
  }

  /** True while advisories have subscribers. */
  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  setEnabled(on: boolean): void {
    this.#isEnabled = on;
    if (on) return;
    this.#bySession.clear();
    this.#counts.clear();
    this.#bytes = 0;
  }

  publish(event: AdvisoryEvent): void {
    if (this.#isEnabled) this.#outbox.send({ type: 'advisoryEvent', event });
  }

  noteSend(session: SessionId, to: string): void {
    const destinations = this.#bySession.get(session) ?? new Set<string>();
    // Moves the destination to the end: the set is ordered by the last use.
    const isKnown = destinations.delete(to);
    destinations.add(to);
    if (isKnown) return;
    this.#bySession.set(session, destinations);
    this.#countAll(session, to, 'started');
    for (const unused of destinations) {
      if (unused === to || (destinations.size <= destinationsMax && this.#bytes <= bytesMax)) return;
      destinations.delete(unused);
      this.#countAll(session, unused, 'stopped');
    }
  }

  endSession(session: SessionId): void {
    const destinations = this.#bySession.get(session);
    if (destinations === undefined) return;
    this.#bySession.delete(session);
    for (const to of destinations) this.#countAll(session, to, 'stopped');
  }

  #countAll(session: SessionId, to: string, event: 'started' | 'stopped'): void {
    this.#bytes += event === 'started' ? bytesOf(to) : -bytesOf(to);
    for (const destination of splitComposite(to)) this.#countProducer(session, destination, event);
  }

  #countProducer(session: SessionId, destination: string, event: 'started' | 'stopped'): void {
    const producerCount = (this.#counts.get(destination) ?? 0) + (event === 'started' ? 1 : -1);
    if (producerCount > 0) this.#counts.set(destination, producerCount);
    else this.#counts.delete(destination);
    this.publish({ kind: 'Producer', destination, details: { event, session, producerCount } });
  }
}
