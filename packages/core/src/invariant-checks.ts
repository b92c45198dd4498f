import { assert } from '@lockstep/kernel';
import type { Dispatcher } from './master/dispatch/dispatcher.ts';
import { checkState } from './state/check-state.ts';
import { checkAccounts } from './state/queues/present-messages.ts';
import type { ReplicatedState } from './state/replicated-state.ts';

/** Queues, messages and declarations that the checks may read for each command or delivery. */
const itemsPerChange = 32;

/**
 * Runs the costly checks of `BrokerOptions.checksInvariants`. A large state is checked less often, so that each change
 * costs about the same.
 */
export class InvariantChecks {
  /** The applied position and the dispatcher's last delivery at the last checks. */
  #applied = 0;
  #lastDelivery = 0;
  #balancedAt = 0;

  /** Called at the end of a turn. `dispatcher` is null on a slave. */
  run(state: ReplicatedState, dispatcher: Dispatcher | null): void {
    this.#checkBalance(state);
    const lastDelivery = dispatcher?.lastDelivery ?? 0;
    const changes = Math.abs(state.applied - this.#applied) + Math.abs(lastDelivery - this.#lastDelivery);
    const items = state.queues.size + state.messages.counts.messages + state.declarations.size;
    if (changes * itemsPerChange <= items) return;
    this.#applied = state.applied;
    this.#lastDelivery = lastDelivery;
    checkState(state);
    dispatcher?.checkInvariants();
  }

  /**
   * Checks that the accounts of the queues balance. The cost depends only on the number of queues, so this check runs
   * more often than the others.
   */
  #checkBalance(state: ReplicatedState): void {
    if (state.applied - this.#balancedAt <= state.queues.size >>> 4) return;
    this.#balancedAt = state.applied;
    for (const imbalance of checkAccounts(state))
      if (imbalance !== null) assert(false, `an account does not balance: ${JSON.stringify(imbalance)}`);
  }
}
