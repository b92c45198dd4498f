/** Gives each running group of tests its own ports on loopback (see test/harness/free-ports.ts). */

const firstPort = 10_000;
/** No test file needs that many. */
const portsOfRange = 200;
const rangeCount = 110;

/** A long run has more groups than there are ranges, and some of its groups last while all ranges are used once. */
export class PortRanges {
  /** The first port of each free range, the longest unused first. */
  readonly #free: number[];

  constructor() {
    // Another run on this machine is unlikely to begin at the same range.
    const start = Math.floor(Math.random() * rangeCount);
    this.#free = Array.from({ length: rangeCount }, (_, i) => firstPort + ((start + i) % rangeCount) * portsOfRange);
  }

  /** Calls `run` with the first port of a range, which no other call gets until `run` has ended. */
  async use<Result>(run: (port: number) => Promise<Result>): Promise<Result> {
    const port = this.#free.shift()!;
    try {
      return await run(port);
    } finally {
      this.#free.push(port);
    }
  }
}
