import { checkDestination, checkKnownOptions } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import type { QueueCounts } from './api/jobs.ts';
import type { RequestOptions } from './api/sending.ts';
import type { StompClient } from './api/stomp-client.ts';
import type { BrokerAbilities } from './broker-abilities.ts';

// oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
const ONE_QUEUE = /^\/queue\/([^,*>]+)$/;
// oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
const STATISTICS = '/queue/ActiveMQ.Statistics.Destination.';

/** Makes the request of ActiveMQ's statistics plugin, whose reply is a map in XML. */
export async function readCounts(
  client: Pick<StompClient, 'request'> & { readonly broker: BrokerAbilities },
  queue: string,
  options: RequestOptions,
): Promise<QueueCounts> {
  checkDestination('counts', queue);
  checkKnownOptions('counts', options, { timeoutMs: true, signal: true });
  const name = ONE_QUEUE.exec(queue)?.[1];
  if (name === undefined)
    throw new StompClientError('misuse', 'counts: the destination must be one queue, such as /queue/orders');
  if (!client.broker.isLockstep) throw client.broker.lacks('counts', 'count a queue', 'Use Lockstep 0.10 or newer.');
  const reply = await client.request(STATISTICS + name, '', options);
  const text = reply.text();
  const read = (key: string): number => Number(new RegExp(`>${key}</string>\\s*<long>(\\d+)`).exec(text)?.[1]);
  const running = read('inflightCount');
  return {
    waiting: read('size') - running,
    // The broker leaves this key out if no message is delayed.
    delayed: read('delayedCount') || 0,
    running,
    consumers: read('consumerCount'),
    entered: read('enqueueCount'),
    left: read('dequeueCount'),
    done: read('dispatchCount') - running,
  };
}
