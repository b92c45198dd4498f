/**
 * Preloaded into a node (`node --expose-gc --import`): on SIGUSR2 it collects all garbage and writes how much memory is
 * still in use to the file `ENDURANCE_MEMORY`.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { getHeapCodeStatistics, queryObjects } from 'node:v8';

export interface MemoryInUse {
  /** Without compiled code, of which V8 adds more for hours. */
  readonly heapBytes: number;
  readonly bufferBytes: number;
  /** JavaScript objects. Unlike the size of the heap, their number does not depend on what V8 has compiled. */
  readonly objects: number;
}

const file = process.env['ENDURANCE_MEMORY']!;

// Node loads the source maps of all modules when it formats the first error, which would look like a leak.
process.setSourceMapsEnabled = () => undefined;

process.on('SIGUSR2', () => {
  globalThis.gc!();
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const heapBytes = heapUsed - code.code_and_metadata_size - code.bytecode_and_metadata_size;
  const objects = queryObjects(Object, { format: 'count' });
  const memory: MemoryInUse = { heapBytes, bufferBytes: external, objects };
  writeFileSync(`${file}.new`, JSON.stringify(memory));
  renameSync(`${file}.new`, file);
});
