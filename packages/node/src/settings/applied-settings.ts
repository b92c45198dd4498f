import { branchPartsLevel, storedFormats, Replica } from '@lockstep/core';
import type { Broker, SettingsRevision } from '@lockstep/core';
import { decodeText, DiskError } from '@lockstep/kernel';
import type { Disk, Logger, NodeId, Timer } from '@lockstep/kernel';
import { parseCheckedJson, readFile, supportedLevels, writeCheckedJson } from '@lockstep/raft-log';
import type { ReplicatedLog, ReplicatedLogStatus } from '@lockstep/raft-log';

import type { ProposedSettings } from '../admin/effect-types.ts';
import type { BrokerNodeOptions } from '../assembly/node-options.ts';
import { createRecoveryMachine } from '../standby/recovery-machine.ts';

/** What a node says about a document before it becomes a revision. */
export interface SettingsCheck {
  readonly node: NodeId;
  /** Why the node could not put the document in force. */
  readonly problems: readonly string[];
  /** Keys of the broker's settings that the node's own configuration sets. */
  readonly localKeys: readonly string[];
  /** Whether that configuration has users, a directory or an issuer. */
  readonly hasLocalLogins: boolean;
  /** The users in the node's own configuration that the document lacks, or has with other values. */
  readonly prevailingUsers: readonly string[];
}

/** The program that runs the node. It interprets the documents. */
export interface SettingsFollower {
  /** Called before the node serves a client under the revision. Must not throw. */
  putInForce(revision: SettingsRevision): void;
  check(document: string): SettingsCheck;
  /** Returns what `putInForce` would use; null: the document is not valid at this node. */
  propose(document: string): ProposedSettings | null;
}

/** The file in the data directory with the last revision that the node has applied. */
export const settingsFileName = 'settings.json';

/** Revision 0, which precedes the first change. */
export const noSettings: SettingsRevision = { revision: 0, atMs: 0, author: '', changes: '', document: '{}' };
const storeRetryMs = 5000;

/** Returns the revision in the bytes of the file; null if it is damaged. */
export function parseSettingsFile(bytes: Uint8Array): SettingsRevision | null {
  return (parseCheckedJson(bytes, 'settings') as SettingsRevision | null) ?? parseUnchecked(decodeText(bytes));
}

/** Format 1 has no checksum. */
function parseUnchecked(text: string): SettingsRevision | null {
  try {
    const stored = JSON.parse(text) as SettingsRevision;
    const isWhole = Object.entries(noSettings).every(([key, value]) => typeof stored[key as 'author'] === typeof value);
    return isWhole && typeof JSON.parse(stored.document) === 'object' ? stored : null;
  } catch {
    return null;
  }
}

/** Returns null if the file is missing or damaged. */
async function readSettingsFile(disk: Disk, log: Logger): Promise<SettingsRevision | null> {
  try {
    const stored = parseSettingsFile(await readFile(disk, settingsFileName));
    if (stored !== null) return stored;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (error.code === 'ENOENT') return null;
  }
  log.warn(`${settingsFileName} is damaged; the node accepts no client until it has read the settings from the log`);
  return null;
}

/** Replaces the file atomically. @throws DiskError */
export function writeSettingsFile(disk: Disk, revision: SettingsRevision): Promise<void> {
  return writeCheckedJson(disk, settingsFileName, 'settings', revision);
}

/**
 * The revision of the broker's settings that is in force at this node. A restarted node applies its log only when a
 * master tells it to, and begins at its snapshot, which may have an older revision. The node therefore keeps the
 * revision in a file, and never returns to an older revision.
 */
export class AppliedSettings {
  readonly #options: Pick<BrokerNodeOptions, 'node' | 'clock' | 'disk' | 'log' | 'cluster'>;
  readonly #broker: Pick<Broker, 'replica' | 'master' | 'mastershipNumber'>;
  readonly #run: string;
  readonly #level: () => number;
  #follower: SettingsFollower | null = null;
  #current = noSettings;
  #stored: SettingsRevision | null = null;
  /** The latest revision of the replicated state, when it was last compared with the one in force. */
  #compared: SettingsRevision | undefined;
  #isKnown = false;
  #isCaughtUp = false;
  /** The mastership in which this node has proposed the revision that its state lacks. */
  #restoredIn = 0;
  #storing: Promise<void> = Promise.resolve();
  #retryTimer: Timer | null = null;
  #isClosed = false;

  /** `run` identifies this process, and `level` returns the feature level in use. */
  constructor(
    options: BrokerNodeOptions,
    broker: Pick<Broker, 'replica' | 'master' | 'mastershipNumber'>,
    run: string,
    level: () => number,
  ) {
    this.#level = level;
    this.#options = options;
    this.#broker = broker;
    this.#run = run;
  }

  /** Revision 0 is the empty document of a broker without settings. */
  get current(): SettingsRevision {
    return this.#current;
  }

  /**
   * The revisions that this node has, oldest first. After a restart, the revision in force can be ahead of the node's
   * replicated state.
   */
  get revisions(): readonly SettingsRevision[] {
    return [
      ...this.#broker.replica.settings.filter(({ revision }) => revision < this.#current.revision),
      this.#current,
    ];
  }

  /** False on a new node until it has caught up with a master. */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** False while the node may use older settings than those in its state. */
  get isInForce(): boolean {
    if (!this.#isKnown) return this.#broker.replica.settings.length === 0;
    return this.#follower !== null || this.#current.revision === 0;
  }

  /** Whether the node has applied all revisions that were committed before its process started. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  /** Call it before the log is opened. */
  async load(): Promise<void> {
    const isWitness = this.#options.cluster.witness === true;
    this.#stored = isWitness ? null : await readSettingsFile(this.#options.disk, this.#options.log);
    this.#current = this.#stored ?? noSettings;
    this.#isKnown = isWitness || this.#stored !== null;
    this.#isCaughtUp = isWitness;
  }

  /**
   * Call it when the log is open. After an upgrade from a version without settings, the log has entries but the file is
   * missing. The node then knows its settings all the same: there are none.
   */
  begin({ raft, level }: ReplicatedLogStatus): void {
    if (level < storedFormats.levels['settings']! && (raft?.lastIndex ?? 0) > 0) this.#isKnown = true;
    this.update();
  }

  /**
   * A standby member without the file reads the settings from its own log. It cannot wait for a master: the serving
   * site may be lost, and the operator's takeover needs the users.
   */
  async readFromLog(log: Pick<ReplicatedLog, 'replayStandbyLog'>): Promise<void> {
    if (this.#isKnown) return;
    const replica = new Replica();
    const isRead = await log.replayStandbyLog(createRecoveryMachine(this.#options.clock, undefined, replica));
    if (!isRead || this.#isKnown) return;
    this.#isKnown = true;
    this.#current = replica.settings.at(-1) ?? noSettings;
    this.#store();
  }

  /** Tells the follower the revision in force, and each later one. */
  follow(follower: SettingsFollower): void {
    this.#follower = follower;
    if (this.#current.revision > 0) follower.putInForce(this.#current);
  }

  /** Null: nothing follows the settings. */
  check(document: string): SettingsCheck | null {
    const check = this.#follower?.check(document) ?? null;
    return check && { ...check, problems: [...check.problems, ...findKeysAboveLevel(document, this.#level())] };
  }

  /** Null: nothing follows the settings, or they are not valid here. */
  propose(document: string): ProposedSettings | null {
    return this.#follower?.propose(document) ?? null;
  }

  /** Whether a restart would use this revision or a later one. A witness uses none. */
  hasStored(revision: number): boolean {
    return this.#options.cluster.witness === true || (this.#stored?.revision ?? 0) >= revision;
  }

  /**
   * Call it when the replicated state has changed. `isCurrent`: this node is a standby member that has caught up. Other
   * nodes notice that they have caught up when they apply an entry of their own, but a standby member proposes none.
   */
  update(isCurrent = false): void {
    const { replica } = this.#broker;
    // Each process begins with an entry of its own in the log. When the node has applied that entry, it has all earlier
    // revisions. It reads no client's frame before then.
    const hasCaughtUp = !this.#isCaughtUp && (isCurrent || replica.runOf(this.#options.node) === this.#run);
    if (hasCaughtUp) this.#isKnown = this.#isCaughtUp = true;
    if (!this.#isKnown) return;
    const latest = replica.settings.at(-1);
    if (latest !== undefined && latest !== this.#compared) this.#compare(latest);
    if (hasCaughtUp) this.#store();
    if (this.#isCaughtUp && (latest?.revision ?? 0) < this.#current.revision) this.#restoreLost();
  }

  /** Resolves when the file is written. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#retryTimer?.cancel();
    await this.#storing;
  }

  #compare(latest: SettingsRevision): void {
    this.#compared = latest;
    const { revision, document } = this.#current;
    if (latest.revision < revision || (latest.revision === revision && latest.document === document)) return;
    this.#current = latest;
    this.#follower?.putInForce(latest);
    this.#store();
  }

  /**
   * On the master, proposes the revision in force again if the replicated state lacks it. That happens when a repair
   * has removed committed entries. Without the lost settings, all other nodes would admit any client.
   */
  #restoreLost(): void {
    const { master, mastershipNumber } = this.#broker;
    if (!master?.queueAdmin || mastershipNumber === this.#restoredIn) return;
    this.#restoredIn = mastershipNumber;
    // This method is called while the log applies entries, so the proposal waits for the next turn.
    this.#options.clock.atNextTurn(() => {
      if ((this.#broker.master?.queueAdmin?.addSettings(this.#current) ?? null) === null) this.#restoredIn = 0;
    });
  }

  #store(): void {
    if (this.#isClosed) return;
    const { disk, clock, log } = this.#options;
    this.#storing = this.#storing.then(async () => {
      const revision = this.#current;
      if (revision === this.#stored) return;
      try {
        await writeSettingsFile(disk, revision);
        this.#stored = revision;
      } catch (error) {
        // A warning is enough: the replicated log has the revision too, and reports a broken disk itself.
        log.warn(`${settingsFileName} was not written`, { why: (error as Error).message });
        this.#retryTimer?.cancel();
        if (!this.#isClosed) this.#retryTimer = clock.setTimer(storeRetryMs, () => this.#store());
      }
    });
  }
}

/** A member of the last release that is down must not return to settings that it cannot read. */
function findKeysAboveLevel(document: string, level: number): readonly string[] {
  // A node that sees a level at which no broker serves has not caught up with the log, and cannot judge.
  if (level < supportedLevels.min || level >= branchPartsLevel) return [];
  if (!Object.hasOwn(JSON.parse(document) as object, 'xaRecovery')) return [];
  return [
    `\`xaRecovery\` needs feature level ${branchPartsLevel}, and level ${level} is in use: upgrade and start all members first`,
  ];
}
