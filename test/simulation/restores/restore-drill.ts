import {
  loadRestoredState,
  OldLog,
  recoverDisk,
  rejoinDisk,
  restoreIntoBroker,
  withSources,
} from '@lockstep/cli/offline';
import type { NodeId } from '@lockstep/kernel';

import { Drill } from '../standby/drill.ts';
import { dataDirectory } from '../standby/operator.ts';
import type { Output } from '../standby/operator.ts';
import type { SiteNode } from '../standby/two-sites.ts';

/** A drill with backups and new machines. A method that makes a source returns its path on the operator's desk. */
export class RestoreDrill extends Drill {
  #names = 0;

  /** Returns a machine whose configuration lists itself and the nodes that serve at this moment. */
  newMachine({ witness = false }: { readonly witness?: boolean } = {}): SiteNode {
    const id = `n${this.#names++}` as NodeId;
    const configured = [id, ...this.sites.active.map((one) => one.id)];
    return { id, host: this.sites.world.host(id), witness, configured, process: null, node: null };
  }

  async addVoter({ witness = false }: { readonly witness?: boolean } = {}): Promise<SiteNode> {
    const { sites } = this;
    const machine = this.newMachine({ witness });
    const { id } = machine;
    sites.active = [...sites.active, machine];
    sites.start(machine);
    while (sites.master?.log.isMember(id) !== true) {
      await sites.pass(100);
      await sites.until('a master', () => sites.master !== null);
      const added = sites.master!.changeMembers({ type: 'add', id, address: { host: id, port: 61619 }, witness });
      await sites.settle('the addition', added);
    }
    await sites.until('the vote of the new member', () => {
      const { standing, configuration } = machine.node?.log.raft?.status ?? {};
      const { voters = [], votersOutgoing = [] } = configuration?.configuration ?? {};
      return standing === 'voter' && voters.includes(id) && votersOutgoing.length === 0;
    });
    return machine;
  }

  async backUp(): Promise<string> {
    const { sites, operator } = this;
    const read = async (): Promise<string> => {
      const backup = await sites.master!.services.backups.begin({ state: true });
      let text = '';
      for await (const block of backup!.blocks) text += block.text;
      return text;
    };
    return operator.keep(`backup-${this.#names++}.jsonl`, (await sites.settle('the backup', read()))!);
  }

  /** Stops the node if it runs. */
  keepDisk(machine: SiteNode): Promise<string> {
    this.sites.kill(machine);
    return this.operator.keepDirectory(`disk-of-${machine.id}-${this.#names++}`, machine.host);
  }

  /** Runs `members rejoin` for a stopped node. */
  async rejoin({ id, host }: SiteNode, fromEntry: number): Promise<string> {
    const name = `rejoin-of-${id}-${this.#names++}.jsonl`;
    const flags = { fromEntry: `${fromEntry}` };
    await this.operator.require('rejoin', host, (ports, { disk }) =>
      rejoinDisk(dataDirectory, `${dataDirectory}/${name}`, flags, ports, (change) => change(disk)),
    );
    return this.operator.keep(name, host.device.contentOf(name));
  }

  /** Stops all nodes, and makes a new machine the broker. */
  async restoreEmptyNode(source: string): Promise<void> {
    const { sites, operator } = this;
    for (const one of sites.all) sites.kill(one);
    sites.active = [];
    const machine = this.newMachine();
    const process = machine.host.start();
    await operator.require('restore', operator.desk, (ports) =>
      withSources([source], {}, ports, async (logs) => {
        const state = await loadRestoredState(new OldLog(logs[0]!, logs));
        const { disk, clock, random } = process;
        await state.install({ disk, clock, random }, { broker: 'sim', node: machine.id });
      }),
    );
    machine.host.kill(process);
    await this.#startAlone(machine);
  }

  /** Makes a stopped node the only member of the broker. */
  async restoreInPlace(machine: SiteNode): Promise<void> {
    await this.operator.require('restore', machine.host, ({ print }, { disk, clock, random, network }) =>
      recoverDisk(dataDirectory, { yes: true }, { disk, clock, random, network, print, keep: async () => {} }),
    );
    await this.#startAlone(machine);
  }

  async #startAlone(machine: SiteNode): Promise<void> {
    const { sites } = this;
    sites.active = [machine];
    sites.start(machine);
    await sites.until('the restored node to serve', () => sites.master !== null);
  }

  /** Restores the sources into the running broker. */
  restore(...sources: readonly string[]): Promise<Output> {
    return this.operator.run(this.operator.desk, (ports) => restoreIntoBroker(sources, { yes: true }, ports));
  }
}
