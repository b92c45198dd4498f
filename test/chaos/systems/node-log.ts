import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

/** Enough for the reason why a process ended, with a stack trace. */
const tailBytes = 8192;

/** The log lines by which masters report an expired lease. */
const leaseExpiry = /the lease of node (\w+) has expired/g;

/** Returns the nodes whose clients no longer hold messages, according to these lines of a log. */
export function findExpiredLeases(lines: string): readonly string[] {
  return [...lines.matchAll(leaseExpiry)].map(([, node]) => node!);
}

/** The log file of a node, which grows. */
export class NodeLog {
  readonly #path: string;
  #readBytes = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Returns the lines that have come since the last call. */
  more(): string {
    const text = this.#from(() => this.#readBytes);
    const lines = text.slice(0, text.lastIndexOf('\n') + 1);
    this.#readBytes += Buffer.byteLength(lines);
    return lines;
  }

  /** Returns the end of the file. */
  tail(): string {
    return this.#from((size) => Math.max(0, size - tailBytes));
  }

  #from(begin: (size: number) => number): string {
    const fd = openSync(this.#path, 'r');
    try {
      const { size } = fstatSync(fd);
      const from = begin(size);
      const bytes = Buffer.alloc(size - from);
      return bytes.toString('utf8', 0, readSync(fd, bytes, 0, bytes.length, from));
    } finally {
      closeSync(fd);
    }
  }
}
