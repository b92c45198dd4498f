import { parseBrokerUri, StompClientError, toClientError } from '@lockstep/client/connection';
import type { BrokerAddress, ClientConnection } from '@lockstep/client/connection';
import type { KeptSubscription } from '@lockstep/core';
import { formatAddress } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { BridgeSettings } from '../bridge-settings.ts';
import { disconnect } from '../connections/client-frames.ts';
import { chooseDialect } from '../dialects/choose-dialect.ts';
import type { Deletion } from './subscription-keeper.ts';

const timeoutMs = 30_000;
/** The subscription is gone already (ActiveMQ), or the link's user may not have one (RabbitMQ). */
const nothingToDelete = /No durable subscription exists|access_refused/i;

interface DeletionPorts<Link> {
  readonly clock: Clock;
  /** Connects to one address of the link, and logs in. */
  readonly dial: (link: Link, address: BrokerAddress, clientId: string) => Promise<ClientConnection>;
}

/**
 * Deletes a link's durable subscription at another product. It can be at every address of the link's URI, so each is
 * tried, except those in `goneBefore`, where an earlier attempt has succeeded.
 */
export async function deleteSubscription<Link extends BridgeSettings>(
  link: Link,
  subscription: KeptSubscription,
  goneBefore: Deletion['goneAt'],
  { dial, clock }: DeletionPorts<Link>,
): Promise<Deletion> {
  const goneAt = [...goneBefore];
  // The last error with which a broker has answered, and the last error of an address that could not be reached.
  let refusal: string | null = null;
  let unreachable: string | null = null;
  for (const broker of parseBrokerUri(link.uri).brokers) {
    const address = formatAddress(broker.address);
    if (goneAt.includes(address)) continue;
    try {
      const error = await unsubscribe(await dial(link, broker, subscription.name), link, subscription, clock);
      if (error === null) goneAt.push(address);
      else refusal = error;
    } catch (error) {
      const { message, cause } = error as Error;
      if (cause instanceof StompClientError && cause.code === 'refused') refusal = message;
      else unreachable = message;
    }
  }
  return { goneAt, error: refusal ?? unreachable, isRefused: refusal !== null };
}

/** Deletes the subscription at one broker, and ends the connection. Resolves with the error; null: it is gone. */
function unsubscribe(
  client: ClientConnection,
  link: BridgeSettings,
  subscription: KeptSubscription,
  clock: Clock,
): Promise<string | null> {
  const { name } = subscription;
  const dialect = chooseDialect(client, link.peer);
  dialect.prepareDeletion(client, subscription);
  client.write('UNSUBSCRIBE', [['id', name], ...dialect.durableHeaders(name), ['receipt', name]]);
  return new Promise((resolve) => {
    const timer = clock.setTimer(timeoutMs, () => end('it does not answer'));
    const end = (error: string | null): void => {
      timer.cancel();
      disconnect(client, clock);
      resolve(error !== null && nothingToDelete.test(error) ? null : error);
    };
    client.listen({
      frame: (frame) => {
        if (frame.command !== 'MESSAGE') end(frame.command === 'RECEIPT' ? null : toClientError(frame).message);
      },
      closed: ({ message }) => {
        timer.cancel();
        resolve(message);
      },
    });
  });
}
