import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

/**
 * Small files, so that some thousand messages fill retired segments, store files, a snapshot and an open segment. The long election
 * timeout prevents elections on a busy machine.
 */
const config =
  'journal: { segmentBytes: 64KiB, snapshotBytes: 64KiB, cacheBytes: 1MiB }\ncluster: { electionMs: 5s }\n';
const queue = '/queue/kept';

function body(i: number): string {
  return `message ${i} `.padEnd(200, String(i % 10));
}

/** The bodies in the queue. */
const sent: string[] = [];

async function fill(node: ProcessNode, count: number): Promise<void> {
  const client = await RawClient.connected(node.stompPort);
  for (let left = count - 1; left >= 0; left -= 1) {
    sent.push(body(sent.length));
    client.say(`SEND\ndestination:${queue}\nreceipt:${left}\n\n${sent.at(-1)}\0`);
  }
  await client.receipt('0');
  client.drop();
}

/** Returns all bodies in order. The messages return to the queue. */
async function readAll(node: ProcessNode): Promise<string[]> {
  const client = await RawClient.connected(node.stompPort);
  client.say(`SUBSCRIBE\nid:0\ndestination:${queue}\nack:client\nprefetch-count:${sent.length}\n\n\0`);
  await until('all messages', () => client.count('MESSAGE') >= sent.length);
  // A lost connection would count as a delivery.
  client.say('DISCONNECT\nreceipt:bye\n\n\0');
  await client.receipt('bye');
  client.drop();
  return client.frames.filter(({ command }) => command === 'MESSAGE').map((frame) => frame.body.toString());
}

function logOf(node: ProcessNode): string {
  return readFileSync(`${node.data}.log`, 'utf8');
}

function bytesOf(node: ProcessNode, file: string): Buffer {
  return readFileSync(join(node.data, file));
}

function filesIn(node: ProcessNode, directory: string, ending: string): string[] {
  const names = readdirSync(join(node.data, directory)).filter((name) => name.endsWith(ending));
  return names.sort().map((name) => join(directory, name));
}

/** Resolves when the node votes and holds all entries. */
async function waitUntilRejoined(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  await until(`${node.id} to vote and to hold all entries`, async () => {
    const master = await cluster.master();
    const [status, own] = [await cluster.status(master), await cluster.status(node)];
    const member = status?.members.find(({ id }) => id === node.id);
    return own?.role === 'slave' && member?.alive === true && member.matchIndex === status?.lastIndex;
  });
}

type Damage = (bytes: Buffer, node: ProcessNode) => void;

const flipBody: Damage = (bytes) => {
  let at = bytes.indexOf('message ');
  for (let count = 0; at !== -1; at = bytes.indexOf('message ', at + 1)) {
    count += 1;
    if (count % 7 === 1) bytes[at + 30]! ^= 0x20;
  }
};
const flipMiddle: Damage = (bytes) => {
  bytes[Math.floor(bytes.length / 2)]! ^= 0x04;
};
const flipEnd: Damage = (bytes) => {
  bytes[bytes.length - 12]! ^= 0x01;
};
/** Swaps two disk blocks. */
const swapBlocks: Damage = (bytes) => {
  const [one, other] = [4096, 4096 * 5].map((at) => Buffer.from(bytes.subarray(at, at + 4096)));
  other!.copy(bytes, 4096);
  one!.copy(bytes, 4096 * 5);
};
/** Overwrites a block with another one of the same file. */
const misdirectBlock: Damage = (bytes) => {
  bytes.copy(bytes, 4096 * 2, 4096 * 6, 4096 * 7);
};

/** Returns the start of the record that contains offset `at` (raft-log, `record.ts`: length, index at 8, version at 25, then zeros). */
function recordAround(bytes: Buffer, at: number): number {
  for (let start = at - 32; start >= 0 && start > at - 400; start -= 1) {
    const isHeader = bytes[start + 25] === 1 && bytes.readUIntLE(start + 26, 6) === 0;
    const length = bytes.readUInt32LE(start);
    if (isHeader && length > at - start && length < 1000) return start;
  }
  throw new Error(`no record around byte ${at}`);
}

/** The last entry that the newest snapshot covers. */
function snapshotIndex(node: ProcessNode): number {
  return Number(
    filesIn(node, 'snapshot', '.snap')
      .at(-1)!
      .match(/(\d+)-\d+\.snap$/)![1],
  );
}

/** Returns the offset of a body in the log that the newest snapshot covers, or of one that it does not; -1: none. */
function bodyInLog(bytes: Buffer, node: ProcessNode, isCovered: boolean): number {
  const newest = snapshotIndex(node);
  let at = bytes.indexOf('message ');
  while (at !== -1 && Number(bytes.readBigUInt64LE(recordAround(bytes, at) + 8)) <= newest !== isCovered) {
    at = bytes.indexOf('message ', at + 1);
  }
  return at;
}

function flipInLog(isCovered: boolean): Pick<Case, 'files' | 'damage'> {
  const hasBody = (node: ProcessNode, file: string): boolean => bodyInLog(bytesOf(node, file), node, isCovered) !== -1;
  return {
    files: (node) =>
      filesIn(node, 'journal', '.log')
        .filter((file) => hasBody(node, file))
        .slice(0, 1),
    damage: (bytes, node) => {
      bytes[bodyInLog(bytes, node, isCovered) + 30]! ^= 0x20;
    },
  };
}

interface Case {
  readonly what: string;
  readonly files: (node: ProcessNode) => readonly string[];
  readonly damage: Damage;
  /** The node must abstain until it has recovered. */
  readonly abstains: boolean;
  /** Whether the log must name the file. A damaged sidecar is rebuilt without a warning. */
  readonly named: boolean;
}

/** Returns a retired segment with messages in all blocks that the cases change. */
function sealedSegment(node: ProcessNode): readonly string[] {
  const isFull = (bytes: Buffer): boolean =>
    [1, 2, 5, 6].every((block) => bytes.subarray(block * 4096, (block + 1) * 4096).includes('message '));
  return filesIn(node, 'records', '.log')
    .filter((file) => isFull(bytesOf(node, file)))
    .slice(0, 1);
}

const storeFiles = (node: ProcessNode): readonly string[] => filesIn(node, 'records', '.store');
const cases: readonly Case[] = [
  { what: 'bits in a sealed segment', files: sealedSegment, damage: flipBody, abstains: false, named: true },
  {
    what: 'swapped blocks in a sealed segment',
    files: sealedSegment,
    damage: swapBlocks,
    abstains: false,
    named: true,
  },
  {
    what: 'a misdirected write in a sealed segment',
    files: sealedSegment,
    damage: misdirectBlock,
    abstains: false,
    named: true,
  },
  { what: 'bits in store files', files: storeFiles, damage: flipBody, abstains: false, named: true },
  { what: 'tables of store files', files: storeFiles, damage: flipEnd, abstains: false, named: false },
  {
    what: 'sidecars',
    files: (node) => filesIn(node, 'records', '.idx'),
    damage: flipMiddle,
    abstains: false,
    named: false,
  },
  {
    what: 'the log after the snapshot',
    ...flipInLog(false),
    abstains: true,
    named: true,
  },
  {
    what: 'the log that the snapshot covers',
    ...flipInLog(true),
    abstains: false,
    named: true,
  },
  {
    what: 'the snapshot',
    files: (node) => filesIn(node, 'snapshot', '.snap'),
    damage: flipMiddle,
    abstains: true,
    named: true,
  },
];

/** Returns a slave of a broker whose messages fill several segments. */
async function prepareSlave(cluster: ProcessCluster): Promise<ProcessNode> {
  const master = await cluster.settled();
  const victim = cluster.nodes.find((node) => node !== master)!;
  await fill(master, 1000);
  await cluster.kill(victim);
  await fill(master, 500);
  cluster.revive(victim);
  await waitUntilRejoined(cluster, victim);
  await fill(master, 500);
  return victim;
}

/**
 * Stops the node, and returns its files of this kind. Compaction and snapshots can remove all of them at any time, so it
 * sends messages until the stopped node has some.
 */
async function stopWithFiles(
  cluster: ProcessCluster,
  node: ProcessNode,
  { what, files }: Case,
): Promise<readonly string[]> {
  for (let round = 0; round < 20; round += 1) {
    if (node.process === null) cluster.revive(node);
    await fill(await cluster.settled(), round === 0 ? 3 : 150);
    await waitUntilRejoined(cluster, node);
    await cluster.kill(node);
    const found = files(node);
    if (found.length > 0) return found;
  }
  throw new Error(`${what}: there are no files to damage`);
}

t.test('damage to any file of one node loses no message, corrupts none, and is logged with its position', async (t) => {
  const cluster = await ProcessCluster.start({ config });
  t.teardown(async () => cluster.stop(!t.passing()));
  const victim = await prepareSlave(cluster);
  for (const one of cases) {
    const { what, damage, abstains, named } = one;
    const damaged = await stopWithFiles(cluster, victim, one);
    for (const file of damaged) {
      const bytes = bytesOf(victim, file);
      damage(bytes, victim);
      writeFileSync(join(victim.data, file), bytes);
    }
    const before = logOf(victim).length;
    cluster.revive(victim);
    await waitUntilRejoined(cluster, victim);
    // It serves its clients from its own log.
    t.same(await readAll(victim), sent, `${what}: all messages are unchanged`);
    const said = logOf(victim).slice(before);
    if (named) {
      const naming = damaged.filter((file) => new RegExp(`${file}[^"]* damaged at byte \\d+`).test(said));
      t.ok(naming.length > 0, `${what}: the log names file and offset`, { damaged, said: said.slice(0, 4000) });
    }
    t.equal(
      /has no vote until it has everything again/.test(said),
      abstains,
      `${what}: ${abstains ? 'the node gives up its vote' : 'the node keeps its vote'}`,
    );
    t.notMatch(said, /no member has an intact copy|"level":50[^\n]*lost/, `${what}: no entry is reported as lost`);
    // Until then some records are in two files, and the next case could damage the one that the node does not read.
    if (one.files === sealedSegment)
      await until('compaction to replace the segment', () => !existsSync(join(victim.data, damaged[0]!)));
  }
});
