import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { ImportWriter, Replica } from '@lockstep/core';
import { silentLogger } from '@lockstep/kernel';
import type { LogPosition, NodeId } from '@lockstep/kernel';
import { NodeClock, NodeDisk } from '@lockstep/platform';
import { entryKind, makeEntry, openStorage } from '@lockstep/raft-log/offline';
import type { Test } from 'tap';

import { lockstep } from '../lockstep.ts';
import { started } from '../program.ts';

const settledCount = 20;

/** The bodies are so long that they fill several segments of 64 KiB. */
export function bodyOf(i: number): string {
  return `message ${i} ${'.'.repeat(300)}`;
}

export interface Made {
  readonly data: string;
  /** Bodies of the messages in /queue/a, in order. */
  readonly waiting: readonly string[];
}

/** Creates the data of a single node: messages to /queue/a, of which the first twenty are settled, and one to /queue/b. */
export async function makeData(t: Test, snapshotBytes = '100MB', messageCount = 400): Promise<Made> {
  const directory = t.testdir({
    'lockstep.yaml': `journal: { segmentBytes: 64KiB, snapshotBytes: ${snapshotBytes} }\n`,
  });
  const data = join(directory, 'data');
  const config = join(directory, 'lockstep.yaml');
  const node = started(['start', '--config', config, '--data', data, '--stomp', '0']);
  const uri = `tcp://${String((await node.serving())['stomp'])}`;
  const bodies = Array.from({ length: messageCount }, (_, i) => bodyOf(i));
  for (let from = 0; from < messageCount; from += 500) {
    await lockstep(['send', uri, '/queue/a', ...bodies.slice(from, from + 500)]);
  }
  await lockstep(['send', uri, '/queue/b', 'the other']);
  await lockstep(['receive', uri, '/queue/a', '--count', String(settledCount)]);
  node.child.kill('SIGTERM');
  await node.ended;
  return { data, waiting: bodies.slice(settledCount) };
}

let copies = 0;

/** Returns a copy that a test can damage. */
export function copyOf({ data }: Made): string {
  const copy = `${data}-${++copies}`;
  cpSync(data, copy, { recursive: true });
  return copy;
}

/** Returns the hash and the modification time of every file. */
export function fingerprint(directory: string): Record<string, string> {
  const found: Record<string, string> = {};
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()) {
    const path = join(directory, name);
    const { mtimeMs } = statSync(path);
    const content = statSync(path).isFile() ? createHash('sha256').update(readFileSync(path)).digest('hex') : '';
    found[name] = `${content} ${mtimeMs}`;
  }
  return found;
}

export function segmentsOf(data: string): string[] {
  return readdirSync(join(data, 'journal'))
    .filter((name) => name.endsWith('.log'))
    .sort()
    .map((name) => join(data, 'journal', name));
}

/** Flips a bit of the journal, `offset` bytes after the start of a text. */
export function damageText(data: string, text: string, offset = 0): { readonly file: string; readonly at: number } {
  for (const path of segmentsOf(data)) {
    const at = readFileSync(path).indexOf(text);
    if (at < 0) continue;
    flip(path, at + offset);
    return { file: path.slice(data.length + 1), at };
  }
  throw new Error(`'${text}' is not in the journal`);
}

export function flip(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes[at]! ^= 1;
  writeFileSync(path, bytes);
}

/** Creates the data of one of three nodes, with ten messages in /queue/a. */
export async function makeMember(directory: string): Promise<string> {
  const data = join(directory, 'member');
  const { storage } = await storeTenMessages(data, ['a', 'b', 'c']);
  await storage.close();
  return data;
}

/** Creates the data of a single node, with an import of ten messages to /queue/a, in several segments. */
export async function makeImport(directory: string, furtherCommands: readonly Uint8Array[] = []): Promise<Made> {
  const data = join(directory, 'import');
  const { storage } = await storeTenMessages(data, ['a'], 1, furtherCommands);
  await storage.close();
  return { data, waiting: Array.from({ length: 10 }, (_, i) => bodyOf(i)) };
}

/**
 * Like `makeImport`, with a snapshot of the first `covered` entries, and `perWrite` entries in each write. No node runs,
 * so the data is always the same.
 */
export async function makeSnapshot(directory: string, covered = 12, perWrite = 1): Promise<Made> {
  const data = join(directory, `single-${covered}-${perWrite}`);
  const { storage, commands } = await storeTenMessages(data, ['a'], perWrite);
  const replica = new Replica();
  const records = { retain: () => {}, release: () => {} };
  for (const [i, command] of commands.slice(0, covered).entries())
    replica.apply((i + 1) as LogPosition, command, records);
  // `retainBytes` keeps all records in the journal.
  const live = { size: 0, has: () => false, countBetween: () => 0, next: () => null };
  await storage.saveSnapshot(covered, 1, replica.snapshot(), live);
  await storage.close();
  return { data, waiting: Array.from({ length: 10 }, (_, i) => bodyOf(i)) };
}

/** Opens the storage like the node that the data belongs to. */
export function openData(data: string): ReturnType<typeof openStorage> {
  const ports = { disk: new NodeDisk(data), log: silentLogger, clock: new NodeClock() };
  return openStorage({ ...ports, segmentBytes: 2000, retainBytes: 1e6, fsync: 'always' });
}

async function storeTenMessages(
  data: string,
  members: readonly string[],
  perWrite = 1,
  furtherCommands: readonly Uint8Array[] = [],
): Promise<{ readonly storage: Awaited<ReturnType<typeof openStorage>>; readonly commands: readonly Uint8Array[] }> {
  mkdirSync(data);
  const storage = await openData(data);
  const node = members[0] as NodeId;
  const identity = { broker: 'lockstep', node, clusterId: 'c1', incarnation: 'i1', members: members as NodeId[] };
  await storage.writeIdentity({ formatVersion: 1, ...identity, state: 'founded' });
  writeFileSync(join(data, 'owner.json'), '{"broker":"lockstep","node":"a"}');
  const writer = new ImportWriter();
  const commands: Uint8Array[] = [writer.begin(1).slice()];
  for (let i = 0; i < 10; i++) {
    const body = Buffer.from(bodyOf(i));
    const past = { topic: null, timestampMs: 1, count: 0, deadLetter: null, envelope: 6, attributes: null };
    commands.push(writer.message({ queue: '/queue/a', ...past, headerBlock: new Uint8Array(0), body }).slice());
  }
  commands.push(writer.end().slice(), ...furtherCommands);
  const hardState = { term: 1, votedFor: node, standing: 'voter' } as const;
  const all = commands.map((command, i) => makeEntry(i + 1, 1, entryKind.command, command));
  for (let from = 0; from < all.length; from += perWrite) {
    const entries = all.slice(from, from + perWrite);
    await new Promise<void>((resolve) => storage.write({ hardState, entries }, resolve));
  }
  return { storage, commands };
}

export interface Exported {
  readonly queue: string;
  readonly body: string;
}

/** Exports the data, and returns each message with its queue. */
export async function exportedMessages(t: Test, data: string, ...flags: string[]): Promise<readonly string[]> {
  mkdirSync(`${data}-out`, { recursive: true });
  const file = join(`${data}-out`, `${readdirSync(`${data}-out`).length}.jsonl`);
  const { code, stderr } = await lockstep(['export', data, file, ...flags]);
  t.equal(code, 0, `exports ${stderr}`);
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n').slice(1, -1);
  return lines.map((line) => JSON.parse(line) as Exported).map(({ queue, body }) => `${queue} ${body}`);
}

/** What `exportedMessages` returns for undamaged data of `makeData`. */
export function expectedMessages({ waiting }: Made): readonly string[] {
  return [...waiting.map((body) => `/queue/a ${body}`), '/queue/b the other'];
}

export interface Report {
  readonly ok: boolean;
  readonly messages: number;
  readonly abandoned: readonly object[];
  readonly damages: readonly {
    readonly file: string;
    readonly offset: number;
    readonly kind: string;
    readonly means: string;
    readonly messages: readonly { readonly id: string; readonly queue: string | null }[];
  }[];
}

/** Returns the output of `verify --json`. */
export async function report(data: string): Promise<Report> {
  return JSON.parse((await lockstep(['verify', data, '--json'])).stdout) as Report;
}
