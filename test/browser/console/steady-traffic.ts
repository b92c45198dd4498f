import type { RawClient } from '../../harness/raw-client.ts';
import { send } from './sample-data.ts';

/** Sends a message to each destination five times a second, until the returned function is called. */
export function sendSteadily(client: RawClient, destinations: readonly string[]): () => void {
  const frames = destinations.map((destination) => send(destination, '{"order":1}')).join('');
  // oxlint-disable-next-line no-restricted-globals -- the pace of a load
  const timer = setInterval(() => client.say(frames), 200);
  return () => clearInterval(timer);
}

export async function subscribe(client: RawClient, destination: string, ...headers: readonly string[]): Promise<void> {
  const lines = [`id:${destination}`, `destination:${destination}`, `receipt:${destination}`, ...headers];
  client.say(`SUBSCRIBE\n${lines.join('\n')}\n\n\0`);
  await client.receipt(destination);
}
