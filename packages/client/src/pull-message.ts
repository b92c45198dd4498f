import { checkMs, checkOptions } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import { toHeaderList } from './outgoing-message.ts';
import type { PullOptions, ReceivedMessage, SubscribeOptions } from './api/receiving.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { HeaderList } from './connection/client-connection.ts';
import type { ClientClock } from './connection/streams.ts';
import type { MessageStream } from './message-stream.ts';

const PULL = 'lockstep-pull';

/** See `StompClient.pull`. Each call has a subscription of its own, which ends when its message is settled. */
export async function pullMessage(
  options: PullOptions,
  broker: BrokerAbilities,
  clock: ClientClock,
  subscribe: (options: SubscribeOptions) => Promise<MessageStream>,
): Promise<ReceivedMessage | null> {
  checkOptions('pull', options);
  const { waitMs = 0, signal } = options;
  if (waitMs !== Infinity) checkMs('pull', 'waitMs', waitMs, 0);
  // Other brokers would ignore the header, and never say that they have nothing.
  if (!broker.isLockstep) throw broker.lacks('pull', 'answer a pull', 'Use Lockstep 0.10 or newer, or subscribe.');
  const endMs = clock.monotonicMs() + waitMs;
  const header = (ms: number): HeaderList => [[PULL, ms === Infinity ? 'forever' : String(Math.max(0, Math.ceil(ms)))]];
  const headers = [...header(waitMs), ...toHeaderList(options.headers)];
  const stream = await subscribe({ headers, prefetch: 1, ...(signal && { signal }) });
  stream.renewedHeaders = () => header(endMs - clock.monotonicMs());
  const { value } = await stream.next();
  if (value === undefined) {
    if (signal?.aborted === true) throw new StompClientError('aborted', 'the call was aborted', signal.reason);
    throw new StompClientError('closed', 'the client has been closed');
  }
  if (value.headers.get(PULL) === 'empty') {
    await stream.unsubscribe();
    return null;
  }
  stream.stop();
  return value;
}
