import { decodeText, encodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import { commandType, commandVersion } from '../model/commands/format.ts';

/** One revision of the broker's settings. This package does not interpret them. */
export interface SettingsRevision {
  /** Starts at 1. */
  readonly revision: number;
  /** Milliseconds since the epoch. */
  readonly atMs: number;
  /** The user who made it; empty without a login. */
  readonly author: string;
  /** The differences to the revision before, one in each line. */
  readonly changes: string;
  /** The whole document, as JSON. */
  readonly document: string;
}

/** The history ends at either limit. */
const revisionsMax = 100;
const charactersMax = 16 * 1024 * 1024;

/** The latest revisions of the broker's settings. */
export class SettingsHistory {
  /** Oldest first. The array is replaced and never changed, so a snapshot can refer to it. */
  revisions: readonly SettingsRevision[] = [];
  /** Virtual hosts that a revision has removed, until a master has deleted their contents. Replaced like `revisions`. */
  removingHosts: readonly string[] = [];

  /** Applies a command of these types, whose type has been read. */
  apply(type: number, input: ByteReader): void {
    const count = type === commandType.settings ? 0 : input.number();
    const hosts = Array.from({ length: count }, () => decodeText(input.prefixed()));
    if (type === commandType.hostRemoved) this.removingHosts = this.removingHosts.filter((one) => !hosts.includes(one));
    else if (this.add(input)) this.removingHosts = [...new Set([...this.removingHosts, ...hosts])];
  }

  /**
   * Reads what `writeRevision` wrote. Of two revisions with one number the first counts, which makes a change a
   * compare-and-set. Numbers can be missing after a repair. False: the revision does not count.
   */
  add(input: ByteReader): boolean {
    const [revision, atMs] = [input.number(), input.number()];
    const text = (): string => decodeText(input.prefixed());
    const added = { revision, atMs, author: text(), changes: text(), document: text() };
    if (revision <= (this.revisions.at(-1)?.revision ?? 0)) return false;
    const kept = [...this.revisions, added].slice(-revisionsMax);
    let characters = kept.reduce((sum, { document }) => sum + document.length, 0);
    while (kept.length > 1 && characters > charactersMax) characters -= kept.shift()!.document.length;
    this.revisions = kept;
    return true;
  }
}

export function writeRevision(out: ByteWriter, { revision, atMs, author, changes, document }: SettingsRevision): void {
  out.number(revision);
  out.number(atMs);
  for (const text of [author, changes, document]) out.prefixed(encodeText(text));
}

/** Returns the command that adds a revision. */
export function settingsCommand(revision: SettingsRevision, removedHosts: readonly string[] = []): Uint8Array {
  const out = beginCommand(
    removedHosts.length > 0 ? commandType.settingsRemovingHosts : commandType.settings,
    removedHosts,
  );
  writeRevision(out, revision);
  return out.view(0, out.length);
}

export function hostRemovedCommand(host: string): Uint8Array {
  const out = beginCommand(commandType.hostRemoved, [host]);
  return out.view(0, out.length);
}

function beginCommand(type: number, hosts: readonly string[]): ByteWriter {
  const out = new ByteWriter(0);
  out.byte(commandVersion);
  out.byte(type);
  if (type !== commandType.settings) out.number(hosts.length);
  for (const host of hosts) out.prefixed(encodeText(host));
  return out;
}
