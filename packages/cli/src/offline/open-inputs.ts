/**
 * Root writes to a data directory as its owner (`asOwnerOf`), who may not be allowed to read the command's inputs. So
 * these are opened first, and `thisMachine` reads them through the open files.
 */
import { open, readdir, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { join, resolve } from 'node:path';

import { DiskError } from '@lockstep/kernel';
import type { DiskFile } from '@lockstep/kernel';
import { hasOtherOwner, NodeDisk } from '@lockstep/platform';

interface OpenInput {
  readonly handle: FileHandle;
  readonly bytes: number;
}

const chunkBytes = 64 * 1024;
/** The longest single read. A longer one aborts Node.js at 2 GiB. */
const readBytesMax = 1024 ** 3;

/** By absolute path. */
const inputs = new Map<string, OpenInput>();

/** Keeps these files, and those in these directories, open while `work` writes to `directory`. */
export async function withOpenInputs<Result>(
  paths: readonly string[],
  directory: string,
  work: () => Promise<Result>,
): Promise<Result> {
  if (!hasOtherOwner(directory)) return work();
  try {
    for (const path of paths.map((one) => resolve(one))) if (path !== resolve(directory)) await openAll(path);
    return await work();
  } finally {
    for (const { handle } of inputs.values()) await handle.close();
    inputs.clear();
  }
}

async function openAll(path: string): Promise<void> {
  const names = (await stat(path)).isDirectory() ? await readdir(path, { recursive: true }) : [''];
  for (const file of names.map((name) => join(path, name))) {
    const found = await stat(file).catch(() => null);
    if (found?.isFile() === true && !inputs.has(file))
      inputs.set(file, { handle: await open(file), bytes: found.size });
  }
}

/** Null: the file is not an open input. */
export function readOpenInput(
  file: string,
): { readonly bytes: number; readonly chunks: AsyncIterable<Uint8Array> } | null {
  const input = inputs.get(resolve(file));
  return input === undefined ? null : { bytes: input.bytes, chunks: chunksOf(input) };
}

async function* chunksOf(input: OpenInput): AsyncGenerator<Uint8Array, void> {
  for (let position = 0; position < input.bytes; position += chunkBytes) {
    const chunk = Buffer.allocUnsafe(chunkBytes);
    yield chunk.subarray(0, await readAt(input, chunk, position));
  }
}

/** Fills `into` unless the file ends first, and returns the number of bytes. */
async function readAt({ handle }: OpenInput, into: Uint8Array, position: number): Promise<number> {
  let done = 0;
  while (done < into.length) {
    const { bytesRead } = await handle.read(into, done, Math.min(readBytesMax, into.length - done), position + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return done;
}

/** A directory whose files may be open inputs. */
export class InputDisk extends NodeDisk {
  readonly #directory: string;

  constructor(directory: string) {
    super(directory);
    this.#directory = directory;
  }

  override async open(path: string, mode: 'read' | 'update' | 'create'): Promise<DiskFile> {
    const input = mode === 'read' ? inputs.get(resolve(this.#directory, path)) : undefined;
    if (input === undefined) return super.open(path, mode);
    const refuse = (): Promise<never> => Promise.reject(new DiskError('EBADF', 'write', path));
    return {
      size: async () => input.bytes,
      read: (into, position) =>
        readAt(input, into, position).catch((error: NodeJS.ErrnoException) => {
          throw new DiskError(error.code ?? 'EIO', 'read', path, error);
        }),
      write: refuse,
      truncate: refuse,
      sync: refuse,
      close: async () => {},
    };
  }
}
