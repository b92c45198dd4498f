/**
 * Handles SIGHUP, which makes a node reload its configuration. Without a listener the signal would end the process, so
 * this class listens before the rest of the program is loaded, and remembers a signal until the node runs.
 */
class ReloadSignal {
  #isWatching = false;
  #isPending = false;
  #reload: (() => void) | null = null;

  /** Starts to listen: the signal no longer ends the process. */
  watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    process.on('SIGHUP', () => {
      if (this.#reload === null) this.#isPending = true;
      else this.#reload();
    });
  }

  /** Calls `reload` for each signal, and once immediately if a signal came before. */
  begin(reload: () => void): void {
    this.#reload = reload;
    if (this.#isPending) reload();
  }
}

/** A process has one set of signals, and so one instance. */
export const reloadSignal: ReloadSignal = new ReloadSignal();
