/** Forwards bytes after a delay, in order. */
export class DelayLine {
  readonly #pass: (bytes: Buffer) => void;
  readonly #waiting: { readonly bytes: Buffer; readonly dueMs: number }[] = [];

  constructor(pass: (bytes: Buffer) => void) {
    this.#pass = pass;
  }

  push(bytes: Buffer, delayMs: number): void {
    if (delayMs === 0 && this.#waiting.length === 0) {
      this.#pass(bytes);
      return;
    }
    this.#waiting.push({ bytes, dueMs: performance.now() + delayMs });
    if (this.#waiting.length === 1) this.#wait();
  }

  #wait(): void {
    // oxlint-disable-next-line no-restricted-globals -- imitates a slow network
    setTimeout(
      () => {
        this.#pass(this.#waiting.shift()!.bytes);
        if (this.#waiting.length > 0) this.#wait();
      },
      Math.max(0, this.#waiting[0]!.dueMs - performance.now()),
    );
  }
}
