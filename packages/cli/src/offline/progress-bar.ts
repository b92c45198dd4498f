const widthMax = 40;
const redrawMs = 100;

/** Shows the progress of a long task, if standard error is a terminal. */
export class ProgressBar {
  readonly #task: string;
  readonly #isShown: boolean;
  #drawnAtMs = -Infinity;

  /** `quiet` hides the bar on a terminal too. */
  constructor(task: string, quiet: boolean) {
    this.#task = task;
    this.#isShown = !quiet && process.stderr.isTTY === true;
  }

  readonly update = (done: number, total: number): void => {
    if (!this.#isShown) return;
    const now = performance.now();
    if (done < total && now - this.#drawnAtMs < redrawMs) return;
    this.#drawnAtMs = now;
    const share = total === 0 ? 1 : Math.min(1, done / total);
    const doneWidth = Math.round(share * widthMax);
    const bar = `${'█'.repeat(doneWidth)}${'░'.repeat(widthMax - doneWidth)}`;
    process.stderr.write(`\r\u001B[K${this.#task} ${bar} ${Math.floor(share * 100)} %`);
  };

  /** Removes the bar. */
  end(): void {
    if (this.#isShown) process.stderr.write('\r\u001B[K');
  }
}
