import type { KeptSubscription } from '@lockstep/core';
import { drawDigits, sleep, WakeTimer } from '@lockstep/kernel';
import type { Clock, Logger, Random } from '@lockstep/kernel';

import type { BridgeSettings } from '../bridge-settings.ts';
import type { DurableSubscription } from '../bridge-types.ts';
import type { LinkObstacle } from '../link-obstacle.ts';
import { durableNamePrefix } from './durable-topics.ts';

/** The pause after a failed deletion doubles from `ms` up to `msMax`. */
const pause = { ms: 250, msMax: 30_000 };
/** The broker of a removed link is tried for about an hour. */
const removedAttemptsMax = 120;
/** The interval between attempts to write a record that the log has not taken. */
const recordRetryMs = 1000;
/** The passive ActiveMQ of a pair may never answer, so only this many subscriptions wait for one address. */
const partlyDeletedMax = 200;
/** A subscription's name ends with this many random digits. */
const nameDigits = 12;
/** The first attempts can fail because the bridge's connection has not ended yet, so this many are not reported. */
const unreportedFailures = 3;

/** How far the deletion of a subscription has come. */
export interface Deletion {
  /** The addresses of the link's URI at which the subscription is gone. */
  readonly goneAt: readonly string[];
  /** The last error at another address; null: there is no such address. */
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
  /** See `deleteSubscription`. */
  readonly delete: (link: Link, subscription: KeptSubscription, goneAt: Deletion['goneAt']) => Promise<Deletion>;
}

/** The topics for which a link's bridge has last asked. */
interface TopicRequest {
  readonly topics: readonly string[];
  readonly onRecorded: (recorded: readonly DurableSubscription[]) => void;
}

/** A deletion that has failed `count` times, and is due again at `retryMs`; Infinity: never. */
interface Failure extends Deletion {
  readonly count: number;
  readonly retryMs: number;
}

/**
 * Records the durable subscriptions that links have at other products, and deletes those that are not needed any more.
 * It works while this node is the master. A record goes through these states:
 *
 *   kept       A bridge has asked for the topic. It subscribes when the record is committed.
 *   ended      The bridge does not ask for the topic any more, or the link is removed.
 *   deleted    Each address of the link has confirmed the deletion, and the record is removed.
 *
 * Invariant: a subscription has its record before it exists at the remote broker, and keeps it until it is deleted or
 * given up. So a new master knows every subscription that may collect messages there.
 *
 * The log has no passcodes, so the subscriptions of a removed link can be deleted only by a node that has seen the
 * link's settings since it started. Any other master reports them.
 */
export class SubscriptionKeeper<Link extends BridgeSettings> {
  readonly #ports: SubscriptionKeeperPorts<Link>;
  /** The last settings of each link to another product, including the removed ones. */
  readonly #known = new Map<string, Link>();
  /** The names of the links that are not removed. */
  #configured: ReadonlySet<string> = new Set();
  /** By link. A link whose bridge has not asked yet keeps its subscriptions. */
  readonly #requests = new Map<string, TopicRequest>();
  /** The failed deletions, by the subscription's name. */
  readonly #failures = new Map<string, Failure>();
  readonly #timer: WakeTimer;
  /** The links of this mastership are open. */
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
      const reason = this.#known.has(link)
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
      this.#known.set(link.name, link);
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

  /** The records of the link if it is removed, which an operator may give up. */
  leftBy(link: string): readonly KeptSubscription[] {
    return this.#configured.has(link) ? [] : this.#records.filter((one) => one.link === link);
  }

  /** Removes the records of `leftBy`. Resolves with false if the log has not taken all changes. */
  async forget(link: string): Promise<boolean> {
    const results = this.leftBy(link).map((one) => this.#ports.record({ ...one, state: 'deleted' }));
    return (await Promise.all(results)).every(Boolean);
  }

  get #records(): readonly KeptSubscription[] {
    return [...this.#ports.records().values()];
  }

  /** The new address may lead to the same broker, where deleting the subscriptions would lose their messages. */
  #warnIfMoved({ name: link, uri, host }: Link): void {
    const before = this.#known.get(link);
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
    // A link that this node has never seen may only be missing from its configuration, and continues when it returns.
    const isEnded = ({ link, topic }: KeptSubscription): boolean =>
      this.#configured.has(link) ? this.#requests.get(link)?.topics.includes(topic) === false : this.#known.has(link);
    const changes: KeptSubscription[] = kept.filter(isEnded).map((one) => ({ ...one, state: 'ended' }));
    for (const [link, { topics }] of this.#requests)
      for (const topic of topics) {
        if (kept.some((one) => one.link === link && one.topic === topic)) continue;
        const name = durableNamePrefix(broker, link) + drawDigits(random, nameDigits, 16);
        changes.push({ name, link, topic, state: 'kept' });
      }
    return changes;
  }

  async #recordChanges(): Promise<void> {
    const changes = this.#findChanges();
    if (changes.length === 0) return;
    this.#isRecording = true;
    // A change that is not confirmed may still be committed, so its repetition has the same name.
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
    const ended = this.#records.filter(({ link, state }) => state === 'ended' && this.#known.has(link));
    const [next] = ended.toSorted((one, other) => (retryMsOf(one) <= retryMsOf(other) ? -1 : 1));
    if (next === undefined) return;
    if (retryMsOf(next) > nowMs) return this.#timer.schedule(retryMsOf(next) - nowMs);
    this.#isDeleting = true;
    const goneAt = this.#failures.get(next.name)?.goneAt ?? [];
    let deletion = await this.#ports.delete(this.#known.get(next.link)!, next, goneAt);
    const isDone = deletion.error === null || this.#givesUp(next, deletion);
    const isRecorded = isDone && (await record({ ...next, state: 'deleted' }));
    if (isDone && !isRecorded) deletion = { ...deletion, error: 'the log accepts no entries' };
    this.#isDeleting = false;
    if (isRecorded) this.#failures.delete(next.name);
    else this.#noteFailure(next, deletion);
    this.#review();
  }

  /** Whether too many subscriptions wait for a broker that is down. The log then names this one. */
  #givesUp({ name, link }: KeptSubscription, deletion: Deletion): boolean {
    const others = [...this.#failures].filter(([other, failure]) => other !== name && isPartlyDeleted(failure));
    if (!isPartlyDeleted(deletion) || others.length < partlyDeletedMax) return false;
    this.#ports.logger.warn(
      `link ${link} cannot reach one of its brokers: delete the durable subscription ${name} there`,
      {
        link,
        why: deletion.error,
      },
    );
    return true;
  }

  #noteFailure({ name, link }: KeptSubscription, deletion: Deletion): void {
    const count = (this.#failures.get(name)?.count ?? 0) + 1;
    const isLast = count >= removedAttemptsMax && !this.#configured.has(link);
    const pauseMs = isLast ? Infinity : Math.min(pause.ms * 2 ** (count - 1), pause.msMax);
    this.#failures.set(name, { ...deletion, count, retryMs: this.#ports.clock.monotonicMs() + pauseMs });
  }
}

/** The error that operators should see; null: there is none. */
function lastingErrorOf(failure: Failure | undefined): string | null {
  if (failure === undefined || failure.count <= unreportedFailures) return null;
  // A broker that is down collects nothing, and is tried until it is back.
  return isPartlyDeleted(failure) && failure.retryMs !== Infinity ? null : failure.error;
}

/** Whether some broker has confirmed the deletion, and the others are down. */
function isPartlyDeleted({ goneAt, isRefused }: Deletion): boolean {
  return goneAt.length > 0 && !isRefused;
}
