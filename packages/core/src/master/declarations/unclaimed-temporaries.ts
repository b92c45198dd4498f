import { hostOf } from '@lockstep/kernel';

import { namespaceOf } from '../../state/declarations/temporary-declarations.ts';
import type { NamedTemporary } from '../../state/declarations/temporary-declarations.ts';
import type { MasterContext } from '../master-context.ts';
import type { MasterPart } from '../master-events.ts';
import type { Pace, TaskSteps } from '../scheduler.ts';

/** How long a named temporary destination waits for a claim after its holder's connection has ended. */
const claimWaitMs = 60_000;
/** Of one user in one virtual host. A client that claims names and drops its connection cannot leave more behind. */
const unclaimedMax = 10_000;
const checkIntervalMs = 1000;
const removalCost = 10;
const pace: Pace = { costPerSlice: 2500, pauseMs: 1 };

/**
 * Deletes the named temporary destinations that nobody claims again (ADR 0067). The wait begins anew with each master,
 * because clients cannot claim anything during an election.
 *
 * A client *claims* such a destination by the name that it has chosen, and its connection is then the *holder* (`owner`
 * in the state). The destination outlasts that connection, so that the client can reconnect and claim it again.
 */
export class UnclaimedTemporaries implements MasterPart {
  readonly #context: MasterContext;
  /** Since when each ended connection that still has names is known to be gone, the earliest first. */
  readonly #goneSinceMs = new Map<string, number>();
  /** The ended connections plus the stored declarations at the last check. Only these can leave a name unclaimed. */
  #checkedChanges = -1;
  #isChecking = false;

  constructor(context: MasterContext) {
    this.#context = context;
  }

  get hasWork(): boolean {
    return this.#context.state.declarations.temporaries.byKey.size > 0;
  }

  flush(): void {
    if (this.#isChecking || !this.hasWork || this.#changeCount === this.#checkedChanges) return;
    this.#isChecking = true;
    this.#context.scheduler.run(this.#checkWhileNeeded(), pace);
  }

  get #changeCount(): number {
    const { temporaryQueues, declarations } = this.#context.state;
    return temporaryQueues.endedOwners + declarations.setCount;
  }

  *#checkWhileNeeded(): TaskSteps {
    do {
      yield { waitMs: checkIntervalMs };
      this.#checkedChanges = this.#changeCount;
      yield* this.#findGoneHolders();
      yield* this.#deleteDue();
    } while (this.#goneSinceMs.size > 0 || this.#changeCount !== this.#checkedChanges);
    this.#isChecking = false;
  }

  *#findGoneHolders(): TaskSteps {
    const { state, options } = this.#context;
    for (const owner of state.declarations.temporaries.byOwner.keys()) {
      if (!state.temporaryQueues.hasOwner(owner) && !this.#goneSinceMs.has(owner))
        this.#goneSinceMs.set(owner, options.monotonicMs());
      yield 1;
    }
  }

  /** Begins with the latest holders, so that the oldest names are those beyond `unclaimedMax`. */
  *#deleteDue(): TaskSteps {
    const { state, options } = this.#context;
    const counts = new Map<string, number>();
    for (const [owner, sinceMs] of [...this.#goneSinceMs].toReversed()) {
      const names = state.declarations.temporaries.byOwner.get(owner);
      // A node that was silent registers its connections again.
      if (names === undefined || state.temporaryQueues.hasOwner(owner)) {
        this.#goneSinceMs.delete(owner);
        continue;
      }
      const { queue, login } = names.values().next().value!;
      const namespace = namespaceOf(hostOf(queue), login);
      const count = (counts.get(namespace) ?? 0) + names.size;
      counts.set(namespace, count);
      if (count > unclaimedMax || options.monotonicMs() - sinceMs >= claimWaitMs) yield* this.#delete(names);
      yield 1;
    }
  }

  /** A name that is claimed meanwhile leaves the set. If the log accepts no commands, the next check tries again. */
  *#delete(names: ReadonlySet<NamedTemporary>): TaskSteps {
    const { changes } = this.#context;
    for (const one of names) {
      if (!changes.isInFlight(one.key)) changes.remove(one);
      yield removalCost;
    }
  }
}
