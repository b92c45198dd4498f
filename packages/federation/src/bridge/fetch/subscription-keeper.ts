import type { KeptSubscription } from '@lockstep/core';
import { drawDigits, sleep, WakeTimer } from '@lockstep/kernel';
import type { Clock, Logger, Random } from '@lockstep/kernel';

import type { BridgeSettings } from '../bridge-settings.ts';
import type { DurableSubscription } from '../bridge-types.ts';
import type { LinkObstacle } from '../link-obstacle.ts';
import { durableNamePrefix } from './durable-topics.ts';

/** The pause after a failed deletion doubles from `ms` up to `msMax`. */
const pause = { ms: 250, msMax: 30_000 };
/** The attempts to delete a subscription of a removed link. They take about an hour. */
const removedAttemptsMax = 120;
/** The interval between attempts to write a record that the replicated log has not committed. */
const recordRetryMs = 1000;
/**
 * The most subscriptions that are deleted at one broker of a link and wait for another that is down. That broker may be
 * the standby of a pair, which never answers. Further such subscriptions are given up, with a warning.
 */
const partialDeletionsMax = 200;
/** A subscription's name ends with this many random digits. */
const nameDigits = 12;
/**
 * The first attempts to delete can fail because the subscription is still connected, so operators see only later ones.
 */
const unreportedFailures = 3;

/** The result of an attempt to delete a subscription. A link's URI can list several brokers, and each may have it. */
export interface Deletion {
  /** The addresses of the link's URI at which the subscription is gone. */
  readonly goneAt: readonly string[];
  /** Why the deletion has failed at one of the other addresses; null: the subscription is gone at all addresses. */
  readonly error: string | null;
  /** A broker has answered with an error. Otherwise the remaining brokers were not reached. */
  readonly isRefused: boolean;
}

/** `Link`: a link's whole configuration, which `delete` needs to log in. */
export interface SubscriptionKeeperPorts<Link> {
  /** This logical broker's id. */
  readonly broker: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The committed records by name, the oldest first. */
  readonly records: () => ReadonlyMap<string, KeptSubscription>;
  /** Resolves with true when the record is committed. */
  readonly record: (subscription: KeptSubscription) => Promise<boolean>;
  /** Tries to delete the subscription at each address of the link that is not in `goneAt`. */
  readonly delete: (link: Link, subscription: KeptSubscription, goneAt: Deletion['goneAt']) => Promise<Deletion>;
}

/** The topics for which a link's bridge has last asked. */
interface TopicRequest {
  readonly topics: readonly string[];
  readonly onRecorded: (recorded: readonly DurableSubscription[]) => void;
}

/** A deletion that must be tried again. */
interface Failure extends Omit<Deletion, 'error'> {
  /** For operators: why the last attempt has failed. */
  readonly reason: string;
  /** The failed attempts so far. */
  readonly count: number;
  /** When the next attempt is due; Infinity: never. */
  readonly retryMs: number;
}

/**
 * Records the durable subscriptions that links have at other products, and deletes those that are not needed any more.
 * It works while this node is the master. A link's *bridge*, its STOMP client, says which topics it needs, and does the
 * subscribing. Each subscription has a *record* in the replicated log, which goes through these states:
 *
 *   kept       A bridge has asked for the topic. It subscribes when the record is committed.
 *   ended      The bridge does not ask for the topic any more, or the link is removed.
 *   deleted    The record itself is deleted. Either all addresses of the link have confirmed that the subscription is
 *              gone, or it was given up: by an operator (`forget`), or because of `partialDeletionsMax`.
 *
 * Invariant: a subscription has its record before it exists at the remote broker, and keeps it until it is gone or
 * given up. So a new master knows every subscription that may collect messages there.
 *
 * Deleting needs the link's login, which is not in the replicated log. So a removed link's subscriptions can be deleted
 * only by a node that has seen the link's settings since it started. Any other master reports them to operators.
 */
export class SubscriptionKeeper<Link extends BridgeSettings> {
  readonly #ports: SubscriptionKeeperPorts<Link>;
  /** The last settings of each link to another product, including the removed ones. */
  readonly #lastSettings = new Map<string, Link>();
  /** The names of the links that are not removed. */
  #configured: ReadonlySet<string> = new Set();
  /** By link. A link whose bridge has not asked yet keeps its subscriptions. */
  readonly #requests = new Map<string, TopicRequest>();
  /** The failed deletions, by the subscription's name. */
  readonly #failures = new Map<string, Failure>();
  readonly #timer: WakeTimer;
  /** This node is the master, and has opened its links. */
  #isActive = false;
  /** `#recordChanges` and `#deleteNext` each run once at a time, and call `#review` when they end. */
  #isRecording = false;
  #isDeleting = false;

  constructor(links: readonly Link[], ports: SubscriptionKeeperPorts<Link>) {
    this.#ports = ports;
    this.#timer = new WakeTimer(ports.clock, () => this.#review());
    this.setLinks(links);
  }

  /** The subscriptions that should be gone, and are not. */
  get obstacles(): readonly LinkObstacle[] {
    if (!this.#isActive) return [];
    return this.#records.flatMap(({ name, link, topic }) => {
      const reason = this.#lastSettings.has(link)
        ? lastingErrorOf(this.#failures.get(name))
        : 'this node does not know the address and login of the link';
      return reason === null ? [] : [{ link, destination: topic, kind: 'not-deleted', cause: `${name}: ${reason}` }];
    });
  }

  /** Takes the configured links. Failed deletions are tried again at once, because the new settings may help. */
  setLinks(links: readonly Link[]): void {
    const bridged = links.filter(({ peer }) => peer !== 'lockstep');
    for (const link of bridged) {
      if (this.#isActive) this.#warnIfMoved(link);
      this.#lastSettings.set(link.name, link);
    }
    this.#configured = new Set(bridged.map(({ name }) => name));
    for (const link of this.#requests.keys()) if (!this.#configured.has(link)) this.#requests.delete(link);
    this.#failures.clear();
    if (this.#isActive) this.#timer.schedule(0);
  }

  /** This node is the master, and its links are open. */
  begin(): void {
    this.#isActive = true;
    if (this.#records.length > 0) this.#timer.schedule(0);
  }

  /** The links have closed. The records stay for the next master. */
  end(): void {
    this.#isActive = false;
    this.#requests.clear();
    this.#failures.clear();
    this.#timer.cancel();
  }

  /** The link's subscriptions that are kept, the oldest first. */
  recordedFor(link: string): readonly DurableSubscription[] {
    return this.#records.filter((one) => one.link === link && one.state === 'kept');
  }

  /** Makes the link have subscriptions to exactly these topics. `onRecorded` follows each change. */
  keepTopics(link: string, topics: readonly string[], onRecorded: TopicRequest['onRecorded']): void {
    this.#requests.set(link, { topics, onRecorded });
    if (this.#isActive) this.#timer.schedule(0);
  }

  /** The records that a removed link has left behind. Empty if the link is still configured. */
  leftBy(link: string): readonly KeptSubscription[] {
    return this.#configured.has(link) ? [] : this.#records.filter((one) => one.link === link);
  }

  /** Gives up the subscriptions of `leftBy` for an operator. Resolves with false unless all changes are committed. */
  async forget(link: string): Promise<boolean> {
    const results = this.leftBy(link).map((one) => this.#ports.record({ ...one, state: 'deleted' }));
    return (await Promise.all(results)).every(Boolean);
  }

  get #records(): readonly KeptSubscription[] {
    return [...this.#ports.records().values()];
  }

  /**
   * Warns if a link with subscriptions has a new address. They are not deleted at the old address, because both
   * addresses may lead to the same broker, and the collected messages would then be lost.
   */
  #warnIfMoved({ name: link, uri, host }: Link): void {
    const before = this.#lastSettings.get(link);
    const names = this.#records.filter((one) => one.link === link).map(({ name }) => name);
    if (before === undefined || names.length === 0 || (before.uri === uri && before.host === host)) return;
    this.#ports.logger.warn(
      `link ${link} has a new address: if it leads to a different broker, delete these durable subscriptions at the previous one: ${names.join(', ')}`,
      { link },
    );
  }

  #review(): void {
    if (!this.#isActive) return;
    if (!this.#isRecording) void this.#recordChanges();
    if (!this.#isDeleting) void this.#deleteNext();
  }

  /** The records to write: the kept ones that have ended, and a new one for each requested topic that has none. */
  #findChanges(): readonly KeptSubscription[] {
    const { broker, random } = this.#ports;
    const kept = this.#records.filter(({ state }) => state === 'kept');
    const changes: KeptSubscription[] = kept
      .filter((one) => this.#hasEnded(one))
      .map((one) => ({ ...one, state: 'ended' }));
    for (const [link, { topics }] of this.#requests)
      for (const topic of topics) {
        if (kept.some((one) => one.link === link && one.topic === topic)) continue;
        const name = durableNamePrefix(broker, link) + drawDigits(random, nameDigits, 16);
        changes.push({ name, link, topic, state: 'kept' });
      }
    return changes;
  }

  #hasEnded({ link, topic }: KeptSubscription): boolean {
    // This node may just lack the link in its configuration. The subscription continues when the link returns.
    if (!this.#lastSettings.has(link)) return false;
    // The link was removed.
    if (!this.#configured.has(link)) return true;
    const request = this.#requests.get(link);
    // The link's bridge has not said yet which topics it needs.
    if (request === undefined) return false;
    return !request.topics.includes(topic);
  }

  async #recordChanges(): Promise<void> {
    const changes = this.#findChanges();
    if (changes.length === 0) return;
    this.#isRecording = true;
    // A failed write may still be committed later. So the same records are written again: `#findChanges` would draw new
    // names, and a topic could end up with two subscriptions.
    let pending = changes;
    while (pending.length > 0 && this.#isActive) {
      const results = await Promise.all(pending.map((one) => this.#ports.record(one)));
      pending = pending.filter((_, i) => !results[i]);
      if (pending.length > 0) await sleep(this.#ports.clock, recordRetryMs);
    }
    this.#isRecording = false;
    for (const [link, { onRecorded }] of this.#requests) onRecorded(this.recordedFor(link));
    this.#review();
  }

  /** Deletes the ended subscription that is due first, or sets the timer for it. */
  async #deleteNext(): Promise<void> {
    const { clock, record } = this.#ports;
    const nowMs = clock.monotonicMs();
    const retryMsOf = ({ name }: KeptSubscription): number => this.#failures.get(name)?.retryMs ?? 0;
    const ended = this.#records.filter(({ link, state }) => state === 'ended' && this.#lastSettings.has(link));
    const [next] = ended.toSorted((one, other) => (retryMsOf(one) <= retryMsOf(other) ? -1 : 1));
    if (next === undefined) return;
    if (retryMsOf(next) > nowMs) return this.#timer.schedule(retryMsOf(next) - nowMs);
    this.#isDeleting = true;
    const goneAt = this.#failures.get(next.name)?.goneAt ?? [];
    const deletion = await this.#ports.delete(this.#lastSettings.get(next.link)!, next, goneAt);
    // Null: nothing more is to be done at the remote brokers.
    let reason = deletion.error;
    if (reason !== null && this.#givesUp(next, deletion)) reason = null;
    if (reason === null && !(await record({ ...next, state: 'deleted' }))) reason = 'the log accepts no entries';
    this.#isDeleting = false;
    if (reason === null) this.#failures.delete(next.name);
    else this.#noteFailure(next, deletion, reason);
    this.#review();
  }

  /** Whether to give up the subscription because of `partialDeletionsMax`. If so, asks operators to delete it. */
  #givesUp({ name, link }: KeptSubscription, deletion: Deletion): boolean {
    const others = [...this.#failures].filter(([other, failure]) => other !== name && isPartlyDeleted(failure));
    if (!isPartlyDeleted(deletion) || others.length < partialDeletionsMax) return false;
    this.#ports.logger.warn(
      `link ${link} cannot reach one of its brokers: delete the durable subscription ${name} there`,
      {
        link,
        why: deletion.error,
      },
    );
    return true;
  }

  #noteFailure({ name, link }: KeptSubscription, { goneAt, isRefused }: Deletion, reason: string): void {
    const count = (this.#failures.get(name)?.count ?? 0) + 1;
    const isLast = count >= removedAttemptsMax && !this.#configured.has(link);
    const pauseMs = isLast ? Infinity : Math.min(pause.ms * 2 ** (count - 1), pause.msMax);
    this.#failures.set(name, { goneAt, isRefused, reason, count, retryMs: this.#ports.clock.monotonicMs() + pauseMs });
  }
}

/** The error that operators should see; null: there is none. */
function lastingErrorOf(failure: Failure | undefined): string | null {
  if (failure === undefined || failure.count <= unreportedFailures) return null;
  // A broker that is down collects no messages, so the bridge raises no alarm while it retries.
  return isPartlyDeleted(failure) && failure.retryMs !== Infinity ? null : failure.reason;
}

/** Whether some broker has confirmed the deletion, and the others are down. */
function isPartlyDeleted({ goneAt, isRefused }: Omit<Deletion, 'error'>): boolean {
  return goneAt.length > 0 && !isRefused;
}
