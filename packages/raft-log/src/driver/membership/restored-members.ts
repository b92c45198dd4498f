import { formatAddress } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';

import type { DriverContext } from '../context.ts';
import type { Identity } from '../storage-types.ts';
import type { OperatorRequests } from './operator-requests.ts';

/**
 * A restored node is the only member of its cluster. It adds each node of its `cluster.members` once, when that node
 * connects with an empty disk. If the addition fails, the empty node's next attempt to connect repeats it.
 */
export class RestoredMembers {
  readonly #context: DriverContext;
  readonly #requests: Pick<OperatorRequests, 'change'>;
  #isAdding = false;
  #isWriting = false;

  constructor(context: DriverContext, requests: Pick<OperatorRequests, 'change'>) {
    this.#context = context;
    this.#requests = requests;
  }

  /** The nodes that are not members yet, and will be added without an operator. */
  get awaited(): readonly NodeId[] {
    const { storage, options, members } = this.#context;
    const admitted = storage.identity?.admitted;
    if (admitted === undefined) return [];
    const known = [...admitted, ...members.members.map(({ id }) => id)];
    return options.members.map(({ id }) => id).filter((id) => !known.includes(id));
  }

  /** Adds an awaited node, unless that is not possible at the moment. */
  add(id: NodeId, witness: boolean): void {
    const { storage, options, members, log } = this.#context;
    // The addition waits until this node's own address is in the log, because the new member takes the address from
    // there.
    if (this.#isAdding || members.configuration?.addresses[options.node] === undefined) return;
    const configured = options.members.find((one) => one.id === id)!;
    this.#isAdding = true;
    const role = storage.identity!.otherSite?.includes(id) === true ? 'standby' : 'voter';
    const added = { id, role, witness, address: formatAddress(configured.address) } as const;
    void this.#requests.change({ add: [added] }).then(({ done }) => {
      this.#isAdding = false;
      if (done) log.info(`node ${id} has an empty disk, and is added to the restored broker`);
    });
  }

  /**
   * Stores which nodes have become members, so that this node does not add a node again that an operator has removed.
   */
  tick(isCommitted: boolean): void {
    const { storage, options, members, fail } = this.#context;
    // An offline command does not know the configured nodes.
    if (options.isOffline === true) return;
    const before = storage.identity?.admitted;
    if (before === undefined || !isCommitted || this.#isWriting) return;
    const admitted = [...new Set([...before, ...members.members.map(({ id }) => id)])];
    if (admitted.length === before.length) return;
    const isComplete = options.members.every(({ id }) => admitted.includes(id));
    this.#isWriting = true;
    storage
      .changeIdentity((identity) => (isComplete ? withoutAdmission(identity) : { ...identity, admitted }))
      .then(() => void (this.#isWriting = false), fail);
  }
}

function withoutAdmission({ admitted: _admitted, otherSite: _otherSite, ...identity }: Identity): Identity {
  return identity;
}
