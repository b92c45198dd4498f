/* Sequences of frames that all kinds of a bridge's connections write. */
import type { ClientConnection } from '@lockstep/client/connection';
import type { Clock } from '@lockstep/kernel';

/** Time after which a connection is closed even if the remote broker has not closed it. */
const closeTimeoutMs = 5000;

/** Ends a connection whose frames are of no more interest. */
export function disconnect(client: ClientConnection, clock: Clock): void {
  const timer = clock.setTimer(closeTimeoutMs, () => client.destroy());
  client.listen({ frame() {}, closed: () => timer.cancel() });
  // The bridge may have paused reading, and a paused connection would not notice that the remote broker closes it.
  client.resume();
  client.write('DISCONNECT', []);
  client.end();
}

/** Makes the remote broker send a RECEIPT, by an empty transaction that has no other effect. */
export function requestReceipt(client: ClientConnection, transaction: string, receipt: string): void {
  client.write('BEGIN', [['transaction', transaction]]);
  client.write('ABORT', [
    ['transaction', transaction],
    ['receipt', receipt],
  ]);
}
