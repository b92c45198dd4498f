import type { Replica } from '@lockstep/core';
import { sleep } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';

export interface CatchUpPorts {
  readonly clock: Clock;
  readonly broker: { readonly replica: Pick<Replica, 'applied'> };
  readonly requests: Pick<NodeRequests, 'appliedPosition'>;
}

const catchUpMsMax = 5000;
const pollMs = 5;
const retryMs = 100;

/** Waits until this node has applied all that the master has applied now. False: no master answers, or the node lags. */
export async function catchUpWithMaster({ clock, broker, requests }: CatchUpPorts): Promise<boolean> {
  const { reply: position } = await requests.appliedPosition.ask();
  if (position === undefined) return false;
  for (const endMs = clock.monotonicMs() + catchUpMsMax; broker.replica.applied < position;) {
    if (clock.monotonicMs() > endMs) return false;
    await sleep(clock, pollMs);
  }
  return true;
}

/** Retries `catchUpWithMaster`, for example during an election, until it succeeds or `isNeeded` returns false. */
export async function keepCatchingUp(ports: CatchUpPorts, isNeeded: () => boolean): Promise<void> {
  while (isNeeded() && !(await catchUpWithMaster(ports))) await sleep(ports.clock, retryMs);
}
