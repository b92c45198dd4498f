import type { LossForecast, Mastership, Replica, SettingsRevision } from '@lockstep/core';
import { sleep } from '@lockstep/kernel';
import type { Clock, NodeId } from '@lockstep/kernel';

import { noSettings } from '../settings/applied-settings.ts';
import type { AppliedSettings, SettingsCheck } from '../settings/applied-settings.ts';
import { settingsMs } from '../requests/node-requests.ts';
import type { AskingNode } from '../requests/node-requests.ts';
import { declined } from '../requests/request-router.ts';
import type { Declined, NodeAnswers } from '../requests/request-router.ts';
import type { QueueWork } from './queue-work.ts';
import { exceedsLoss, lossOf } from './settings-loss.ts';
import type { NewRevision, SettingsChange } from './types.ts';

export interface SettingsAnswer<Value> {
  readonly value: Value;
  /** False: no master has answered, and the value is what this node knows. */
  readonly confirmed: boolean;
}

export type SettingsOutcome =
  /** `pending`: members that have not confirmed the revision. They get it with the log. */
  | { readonly done: true; readonly pending: readonly NodeId[] }
  /** `outdated`: another change has taken the number of the revision, or its virtual hosts or losses have changed. */
  | { readonly done: false; readonly why: 'outdated' | 'no-leader' | 'unknown'; readonly reason: string };

export interface SettingsServicePorts extends AskingNode {
  readonly clock: Clock;
  readonly applied: AppliedSettings;
  readonly replica: Pick<Replica, 'removingHosts'>;
  readonly broker: { readonly master: Pick<Mastership, 'queueAdmin'> | null };
  readonly isMaster: () => boolean;
  readonly work: Pick<QueueWork, 'proposeAndWait'>;
  /** See `HostRemovals.countMessages`. */
  readonly countMessages: (host: string) => Promise<number>;
  /** See `EffectService.forecastLosses`. */
  readonly forecastLosses: (document: string) => Promise<LossForecast | null>;
}

/** How long a request waits for a master, so that it outlasts a fail-over. */
const masterWaitMs = 6000;
const pollMs = 20;
/**
 * How long the hosts that a dry run has proposed count as announced (`takeAnnouncedHosts`). This is longer than a
 * command waits for the answer to a dry run.
 */
const announcementMs = 60_000;

const outdated = { done: false, why: 'outdated', reason: 'the settings have been changed meanwhile' } as const;

/** Reads and changes the settings of the broker, on whichever node is asked. */
export class SettingsService {
  readonly #ports: SettingsServicePorts;
  /** The last valid document that this node has checked, and the revision that was in force then. */
  #checked: { readonly document: string; readonly revision: number; readonly atMs: number } | null = null;

  constructor(ports: SettingsServicePorts) {
    this.#ports = ports;
    const { requests, applied, isMaster } = ports;
    const isReady = (): boolean => isMaster() && applied.isKnown;
    requests.readSettings.serve((revision) => (isReady() ? this.#find(revision) : declined));
    requests.settingsHistory.serve(() => (isReady() ? this.#history() : declined));
    requests.addSettings.serve((revision) => (isReady() ? this.#add(revision) : declined));
    requests.checkSettings.serve((document) => this.#check(document));
    requests.confirmSettings.serve((revision) => this.#confirm(revision));
  }

  /**
   * Returns the revision with that number, or with null the latest. The value is null if the history lacks the
   * revision.
   */
  async read(revision: number | null): Promise<SettingsAnswer<SettingsRevision | null>> {
    if (revision === 0) return { value: noSettings, confirmed: true };
    const { reply, failure } = await this.#ports.requests.readSettings.ask(revision);
    return { value: (reply ?? this.#find(revision))[0] ?? null, confirmed: failure === undefined };
  }

  /** The revisions that this node has, oldest first. */
  get localRevisions(): readonly SettingsRevision[] {
    return this.#ports.applied.revisions;
  }

  /** Newest first. */
  async history(): Promise<SettingsAnswer<readonly SettingsChange[]>> {
    const { reply, failure } = await this.#ports.requests.settingsHistory.ask();
    return { value: reply ?? this.#history(), confirmed: failure === undefined };
  }

  /** Returns the latest revision as the basis of a change, or why the settings can't be changed now. */
  async readForChange(): Promise<
    SettingsRevision | { readonly why: 'refused' | 'no-leader'; readonly reason: string }
  > {
    const { readSettings } = this.#ports.requests;
    const latest = await this.#retry(masterWaitMs, async () => (await readSettings.ask(null)).reply?.[0] ?? null);
    return latest ?? { why: 'no-leader', reason: 'no master answers: check the broker with `lockstep status`' };
  }

  /** Asks each node that serves clients whether it could put the document in force. */
  async check(document: string): Promise<NodeAnswers<SettingsCheck>> {
    const { node, members, requests } = this.#ports;
    const { items, missing } = await requests.checkSettings.askOthers(document);
    const isWitness = members().some(({ id, part }) => id === node && part === 'witness');
    return { items: [...(isWitness ? [] : this.#check(document)), ...items.flat()], missing };
  }

  /**
   * Asks the reachable witnesses for their local users, who can administer the broker. A witness does not use the
   * broker's settings, so it is asked to check an empty document.
   */
  async checkWitnesses(): Promise<readonly SettingsCheck[]> {
    const { node, members, requests } = this.#ports;
    const witnesses = members().filter(({ id, part, alive }) => part === 'witness' && (alive === true || id === node));
    const outcomes = await Promise.all(witnesses.map(({ id }) => requests.checkSettings.ask(id, '{}')));
    return outcomes.flatMap(({ reply }) => reply ?? []);
  }

  /**
   * Adds the revision unless its number is taken. Resolves when the reachable nodes have put it in force and stored it.
   */
  async add(revision: NewRevision): Promise<SettingsOutcome> {
    const { addSettings, confirmSettings } = this.#ports.requests;
    // A repeated proposal has no effect, so it can be sent to each new master.
    const isAdded = await this.#retry(masterWaitMs, async () => (await addSettings.ask(revision)).reply ?? null);
    if (isAdded === false) return outdated;
    if (isAdded === null) {
      const reason = 'no master has confirmed the change, which may still take effect: see `lockstep settings history`';
      return { done: false, why: 'unknown', reason };
    }
    return { done: true, pending: (await confirmSettings.collect(revision.revision)).missing };
  }

  /**
   * Returns the virtual hosts that a dry run has just proposed to add, and forgets them. `import --settings` makes such
   * a dry run, sends the messages, and adds their hosts afterwards.
   */
  takeAnnouncedHosts(): readonly string[] {
    const { applied, clock, replica } = this.#ports;
    const checked = this.#checked;
    this.#checked = null;
    if (checked?.revision !== applied.current.revision || clock.monotonicMs() > checked.atMs + announcementMs)
      return [];
    const known = new Set([...virtualHostsOf(applied.current.document), ...replica.removingHosts]);
    return virtualHostsOf(checked.document).filter((host) => !known.has(host));
  }

  /** On the master. Declines if the outcome is unknown. */
  async #add(added: NewRevision): Promise<boolean | Declined> {
    const { applied, replica } = this.#ports;
    if (added.revision === applied.current.revision + 1) {
      // The node that asks may not know yet that one of the added hosts is still being removed.
      if (added.addedHosts?.some((host) => replica.removingHosts.includes(host)) === true) return false;
      if (!(await this.#propose(added))) return declined;
    }
    const [found] = this.#find(added.revision);
    return found?.atMs === added.atMs && found.author === added.author && found.document === added.document;
  }

  /**
   * Proposes the revision, unless it removes more messages than `keepsMessages` and `acceptedLoss` allow. Returns false
   * if the outcome is unknown. The removed hosts are closed before their messages are counted, so no message arrives
   * between the count and the revision, or behind the revision.
   */
  async #propose(revision: NewRevision): Promise<boolean> {
    const { removedHosts = [], keepsMessages = false, acceptedLoss } = revision;
    const { work, broker, countMessages, forecastLosses } = this.#ports;
    const closing = broker.master?.queueAdmin ?? null;
    if (closing === null) return false;
    const reopen = closing.closeHosts(removedHosts);
    try {
      for (const host of keepsMessages ? removedHosts : []) {
        if (typeof (await work.proposeAndWait((admin) => admin.inFlight)) !== 'number') return false;
        if ((await countMessages(host)) > 0) return true;
      }
      if (acceptedLoss !== undefined) {
        if (typeof (await work.proposeAndWait((admin) => admin.inFlight)) !== 'number') return false;
        const forecast = await forecastLosses(revision.document);
        if (forecast !== null && exceedsLoss(lossOf(forecast), acceptedLoss)) return true;
      }
      if (broker.master?.queueAdmin !== closing) return false;
      return typeof (await work.proposeAndWait((admin) => admin.addSettings(revision, removedHosts))) === 'number';
    } finally {
      reopen();
    }
  }

  #check(document: string): readonly SettingsCheck[] {
    const { applied, clock } = this.#ports;
    const check = applied.check(document);
    if (check?.problems.length === 0)
      this.#checked = { document, revision: applied.current.revision, atMs: clock.monotonicMs() };
    return check === null ? [] : [check];
  }

  async #confirm(revision: number): Promise<readonly true[] | Declined> {
    const isStored = await this.#retry(settingsMs, async () => this.#ports.applied.hasStored(revision) || null);
    return isStored === null ? declined : [true];
  }

  #find(wanted: number | null): readonly SettingsRevision[] {
    return this.#ports.applied.revisions.filter(
      ({ revision }) => revision === (wanted ?? this.#ports.applied.current.revision),
    );
  }

  #history(): readonly SettingsChange[] {
    const made = this.#ports.applied.revisions.filter(({ revision }) => revision > 0);
    return made.map(({ revision, atMs, author, changes }) => ({ revision, atMs, author, changes })).reverse();
  }

  /** Repeats the attempt until it has a result. Null: the time is up. */
  async #retry<Result>(limitMs: number, attempt: () => Promise<Result | null>): Promise<Result | null> {
    const { clock } = this.#ports;
    for (const endMs = clock.monotonicMs() + limitMs; ;) {
      const result = await attempt();
      if (result !== null || clock.monotonicMs() >= endMs) return result;
      await sleep(clock, pollMs);
    }
  }
}

function virtualHostsOf(document: string): readonly string[] {
  const { virtualHosts } = JSON.parse(document) as { virtualHosts?: readonly { name: string | number }[] | null };
  return virtualHosts?.map(({ name }) => String(name)) ?? [];
}
