import { importIntoRunning, rejoinDisk } from '@lockstep/cli/offline';

import { InvariantViolation } from '../invariants.ts';
import { dataDirectory } from './operator.ts';
import type { StandbyRun } from './standby-run.ts';
import type { SiteNode } from './two-sites.ts';

/** The operator brings the nodes of a lost site back, and does what the commands print. */
export class WayBack {
  readonly #run: StandbyRun;
  #files: { readonly path: string; readonly advice: string }[] = [];
  #names = 0;

  constructor(run: StandbyRun) {
    this.#run = run;
  }

  async rejoin({ host }: SiteNode, fromEntry: number | null): Promise<void> {
    const { operator } = this.#run;
    const flags = fromEntry === null ? {} : { fromEntry: `${fromEntry}` };
    for (;;) {
      const name = `saved-${this.#names++}.jsonl`;
      const { text, error } = await operator.run(host, (ports, { disk }) =>
        rejoinDisk(dataDirectory, `${dataDirectory}/${name}`, flags, ports, (change) => change(disk)),
      );
      if (error?.includes('name another file')) continue;
      if (error !== null && !error.includes('is ready already'))
        throw new InvariantViolation('the advised commands work', error);
      if (host.device.list('.').includes(name))
        this.#files.push({ path: await operator.keep(name, host.device.contentOf(name)), advice: text });
      return;
    }
  }

  async bringBack(): Promise<void> {
    const { operator, clients, sites } = this.#run;
    const low = clients.commitIndex;
    const lengthOf = (advice: string): number => Number(/ended at entry (\d+)/.exec(advice)?.[1] ?? 0);
    const [file] = this.#files.toSorted((one, other) => lengthOf(other.advice) - lengthOf(one.advice));
    this.#files = [];
    while (file !== undefined) {
      const { error } = await operator.run(operator.desk, (ports) => importIntoRunning(file.path, {}, ports));
      if (error === null) break;
      if (!/again/.test(error)) throw new InvariantViolation('the advised commands work', error);
      await sites.pass(10_000);
    }
    clients.ledger.bringBack(low, clients.commitIndex);
  }
}
