import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** Time for one list of names. Only `node:vm` can interrupt an expression without ending its thread. */
const matchMsMax = 500;
/** The thread ends when it has had no work for this long. */
const idleMs = 60_000;

const source = `
const { parentPort } = require('node:worker_threads');
const { Script } = require('node:vm');
const script = new Script('names.map((name) => pattern.test(name))');
parentPort.on('message', (input) => {
  try {
    parentPort.postMessage(script.runInNewContext(input, { timeout: ${matchMsMax} }));
  } catch {
    parentPort.postMessage(null);
  }
});`;

type Matches = readonly boolean[] | null;

/**
 * Tests names against users' regular expressions. Some expressions need exponential time, so all of them run in one
 * separate thread, one after the other, and never delay the node.
 */
export class NameMatcher {
  #worker: Worker | null = null;
  #idleTimer: NodeJS.Timeout | undefined;
  #previous: Promise<unknown> = Promise.resolve();

  /** Returns null if the expression takes too long. Rejects if the thread fails. */
  match(pattern: RegExp, names: readonly string[]): Promise<Matches> {
    const matches = this.#previous.then(() => this.#run(pattern, names));
    this.#previous = matches.catch(() => {});
    return matches;
  }

  async #run(pattern: RegExp, names: readonly string[]): Promise<Matches> {
    clearTimeout(this.#idleTimer);
    const worker = (this.#worker ??= new Worker(source, { eval: true, execArgv: [] }));
    worker.ref();
    worker.postMessage({ pattern, names }, []);
    try {
      const [matches] = (await once(worker, 'message')) as [Matches];
      worker.unref();
      this.#idleTimer = setTimeout(() => this.#endThread(), idleMs).unref();
      return matches;
    } catch (error) {
      this.#endThread();
      throw error;
    }
  }

  #endThread(): void {
    void this.#worker?.terminate();
    this.#worker = null;
  }
}
