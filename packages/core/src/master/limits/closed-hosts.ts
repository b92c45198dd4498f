import type { ReplicatedState } from '../../state/replicated-state.ts';

/** The virtual hosts that accept no messages, because the hosts are being removed, which would delete the messages. */
export class ClosedHosts {
  readonly #state: ReplicatedState;
  /** Each closure lasts until the position `through` is applied. */
  #closures: { readonly hosts: readonly string[]; through: number }[] = [];

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  has(host: string): boolean {
    const { settings, applied } = this.#state;
    if (settings.removingHosts.includes(host)) return true;
    return this.#closures.some(({ hosts, through }) => through > applied && hosts.includes(host));
  }

  /**
   * Closes hosts before a revision of the settings removes them. The returned function sets the log position at which
   * the closure ends.
   */
  close(hosts: readonly string[]): (through: number) => void {
    const closure = { hosts, through: Infinity };
    this.#closures = [...this.#closures.filter(({ through }) => through > this.#state.applied), closure];
    return (through) => void (closure.through = through);
  }
}
