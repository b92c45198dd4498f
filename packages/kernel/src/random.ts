/** A source of random numbers. The simulated one returns the same sequence for the same seed. */
export interface Random {
  /** Uniform in [0, 1). */
  fraction(): number;
  /** Uniform integer in [0, bound). */
  below(bound: number): number;
  /** Unpredictable in production, so suitable for ids and challenges. */
  bytes(length: number): Uint8Array;
  /**
   * Returns a source for one purpose. In the simulation, its draws do not change the numbers that this source returns.
   */
  fork(label: string): Random;
}
