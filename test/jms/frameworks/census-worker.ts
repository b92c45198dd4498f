/** Preloaded into a node (`node --import`). On SIGUSR2, it writes a `Census` to `<data directory>.census`. */
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { getHeapCodeStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

/** What the node holds after a collection. */
export interface Census {
  /** Without compiled code, of which V8 adds more for hours. */
  readonly heapBytes: number;
  readonly bufferBytes: number;
  /** The number of objects of each class that is loaded, by its name. */
  readonly instances: Readonly<Record<string, number>>;
  /** The entries of all maps and sets. */
  readonly entries: number;
  /** Those in the replicated state, among them the names of temporary destinations. */
  readonly declarations: number;
}

const file = `${process.argv[process.argv.indexOf('--data') + 1]!}.census`;

/** The inspector runs this function from its text, with all objects as `this`. */
function count(this: readonly object[]): Pick<Census, 'instances' | 'entries' | 'declarations'> {
  const instances = new Map<string, number>();
  let [entries, declarations] = [0, 0];
  for (const one of this) {
    const name = String(one.constructor?.name);
    const isPrototype = Object.hasOwn(one, 'constructor');
    instances.set(name, (instances.get(name) ?? 0) + (isPrototype ? 0 : 1));
    if (isPrototype) continue;
    if (one instanceof Map || one instanceof Set) entries += one.size;
    if (name === 'Declarations') declarations += (one as { readonly size: number }).size;
  }
  return { instances: Object.fromEntries(instances), entries, declarations };
}

async function takeCensus(): Promise<Census> {
  const session = new Session();
  session.connect();
  await session.post('HeapProfiler.collectGarbage');
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const heapBytes = heapUsed - code.code_and_metadata_size - code.bytecode_and_metadata_size;
  const prototype = await session.post('Runtime.evaluate', { expression: 'Object.prototype' });
  const { objects } = await session.post('Runtime.queryObjects', { prototypeObjectId: prototype.result.objectId! });
  const { result, exceptionDetails } = await session.post('Runtime.callFunctionOn', {
    objectId: objects.objectId!,
    functionDeclaration: String(count),
    returnByValue: true,
  });
  session.disconnect();
  if (exceptionDetails !== undefined) throw new Error(result.description);
  return { heapBytes, bufferBytes: external, ...(result.value as ReturnType<typeof count>) };
}

// Node loads the source maps of all modules when it formats the first error, which would look like a leak.
process.setSourceMapsEnabled = () => undefined;

if (isMainThread) {
  process.on('SIGUSR2', () => {
    void takeCensus().then((census) => {
      writeFileSync(`${file}.new`, JSON.stringify(census));
      return renameSync(`${file}.new`, file);
    });
  });
}
