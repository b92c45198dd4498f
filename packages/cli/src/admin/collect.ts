import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

import type { Diagnosis, NodeStatus } from '@lockstep/api';
import {
  CommandError,
  exitCodes,
  isStandardOutput,
  jsonText,
  printError,
  printText,
  writeOutput,
} from '@lockstep/platform/program';

import { adminUrlOf, askAdmin, readAdmin } from '../admin-client.ts';
import type { AdminFlags, AdminUrl } from '../admin-client.ts';
import { formatBytes } from '../offline/texts.ts';

export interface CollectFlags extends AdminFlags {
  /** Duration of the CPU profile. */
  readonly seconds: string;
}

/** Admin API answers that become a file each. */
const views: readonly (readonly [name: string, path: string])[] = [
  ['members', 'members'],
  ['alarms', 'alarms'],
  ['links', 'links'],
  ['queues', 'queues?limit=1000&sort=-depth'],
  ['topics', 'topics?limit=1000&sort=-waitingBytes'],
  ['connections', 'connections?limit=1000&sort=-unsentBytes'],
];
const profileSecondsMax = 60;
const answerMs = 10_000;

/**
 * Writes diagnostic data of a node to `file`, a gzipped tar archive, or to standard output if it is `-`.
 * @throws CommandError
 */
export async function collect(file: string, flags: CollectFlags): Promise<void> {
  const toOutput = isStandardOutput(file);
  const path = toOutput ? 'standard output' : resolve(file);
  if (!toOutput && existsSync(path))
    throw new CommandError(exitCodes.usage, `${path} is there already: name another file`);
  const seconds = Number(flags.seconds);
  if (!(Number.isInteger(seconds) && seconds >= 1 && seconds <= profileSecondsMax)) {
    const requirement = `must be a whole number from 1 to ${profileSecondsMax}`;
    throw new CommandError(exitCodes.usage, `--seconds: '${flags.seconds}': ${requirement}`);
  }
  const url = adminUrlOf(flags);
  const status = (await askAdmin(url, 'GET', '/api/v1/status')) as NodeStatus;
  const { log, ...diagnosis } = (await askAdmin(url, 'GET', '/api/v1/diagnosis')) as Diagnosis;
  if (flags.json !== true) printError(`collecting diagnostics of node ${status.node} for ${seconds} s`);
  const files = [
    jsonFile('status', status),
    ...Object.entries(diagnosis).map(([name, value]) => jsonFile(name, value)),
    ...(await Promise.all(
      views.map(async ([name, view]) => jsonFile(name, await askOrExplain(url, `/api/v1/${view}`))),
    )),
    { name: 'log.jsonl', content: log },
    { name: 'metrics.txt', content: await text((await readAdmin(url, '/metrics')).body) },
    {
      name: 'node.cpuprofile',
      content: JSON.stringify(await askOrExplain(url, `/api/v1/profile?seconds=${seconds}`, seconds * 1000)),
    },
  ];
  const folder = basename(toOutput ? `lockstep-${status.node}` : path)
    .replace(/\.(?:tgz|tar\.gz)$/, '')
    .slice(0, 60);
  const archivedFiles = files.map(({ name, content }) => ({ name: `${folder}/${name}`, content }));
  const archive = await promisify(gzip)(tar(archivedFiles, Date.now()));
  await writeArchive(path, () =>
    toOutput ? writeOutput(archive) : writeFile(path, archive, { flag: 'wx', mode: 0o600 }),
  );
  const print = toOutput ? printError : printText;
  if (flags.json === true) print(jsonText({ file: toOutput ? file : path, node: status.node, bytes: archive.length }));
  else print(`${formatBytes(archive.length)} about node ${status.node} written to ${path}`);
}

function jsonFile(name: string, value: unknown): ArchivedFile {
  return { name: `${name}.json`, content: `${JSON.stringify(value, null, 2)}\n` };
}

/** Returns the answer, or the reason why there is none: a failing node may not answer every request. */
async function askOrExplain(url: AdminUrl, path: string, extraMs: number = 0): Promise<unknown> {
  try {
    return await askAdmin(url, 'GET', path, undefined, answerMs + extraMs);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { missing: error.message };
  }
}

async function writeArchive(path: string, write: () => Promise<void>): Promise<void> {
  try {
    await write();
  } catch (error) {
    throw new CommandError(exitCodes.failed, `${path} was not written: ${(error as Error).message}`, error);
  }
}

/** A file in an archive. */
export interface ArchivedFile {
  /** Path in the archive, at most 100 bytes. */
  readonly name: string;
  readonly content: string | Uint8Array;
}

const blockBytes = 512;

/** Returns a tar archive (POSIX `ustar`) whose files only their owner can read. `atMs` is their modification time. */
export function tar(files: readonly ArchivedFile[], atMs: number): Buffer {
  const parts = files.flatMap(({ name, content }) => {
    const bytes = Buffer.from(content);
    return [encodeHeader(name, bytes.length, atMs), bytes, Buffer.alloc(-bytes.length & (blockBytes - 1))];
  });
  return Buffer.concat([...parts, Buffer.alloc(2 * blockBytes)]);
}

function encodeHeader(name: string, size: number, atMs: number): Buffer {
  const block = Buffer.alloc(blockBytes);
  const octal = (value: number, digits: number): string => `${value.toString(8).padStart(digits, '0')}\0`;
  const fields: readonly (readonly [offset: number, text: string])[] = [
    [0, name],
    [100, octal(0o600, 7)],
    [108, octal(0, 7)],
    [116, octal(0, 7)],
    [124, octal(size, 11)],
    [136, octal(Math.floor(atMs / 1000), 11)],
    // The checksum is computed with spaces in its own field.
    [148, ' '.repeat(8)],
    [156, '0'],
    [257, 'ustar\x0000'],
  ];
  for (const [offset, text] of fields) block.write(text, offset);
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(`${octal(sum, 6)} `, 148);
  return block;
}
