import type { MemoryAmount, MemoryGauge, MemoryReading } from '@lockstep/kernel';

/** A gauge that shows what a test sets. */
export class SimMemory implements MemoryGauge {
  highSocketBytes = 0;
  #reading: MemoryReading = { heapBytes: 0, totalBytes: 0, number: 0, isResidentHigh: false };

  /** Counts as a new measurement. */
  set(amount: Partial<MemoryAmount>, isResidentHigh: boolean = false): void {
    this.#reading = { heapBytes: 0, totalBytes: 0, ...amount, number: this.#reading.number + 1, isResidentHigh };
  }

  findHighSocketBytes(): number {
    return this.highSocketBytes;
  }

  read(): MemoryReading {
    return this.#reading;
  }
}
