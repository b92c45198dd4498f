// Closes a client whose broker hangs, and prints the sockets and timers that are left.
import { connect } from 'lockstep/client';

import { startRelay } from './relay.mjs';

const [url, moment] = process.argv.slice(2);
const relay = await startRelay(url);
const uri = `failover:(${relay.url})?updateURIsSupported=false&timeout=2592000000`;

if (moment === 'connecting') {
  relay.hang();
  const stop = new AbortController();
  void relay.nextConnection().then(() => stop.abort());
  await connect(uri, { connectTimeoutMs: Infinity, signal: stop.signal }).catch(({ code }) => console.log(code));
} else {
  const client = await connect(uri, { connectTimeoutMs: moment === 'sending' ? 500 : Infinity });
  relay.hang();
  const sent = client.send('/queue/large', new Uint8Array(15 * 1024 * 1024)).catch(({ code }) => console.log(code));
  if (moment === 'reconnecting') {
    relay.cut();
    await relay.nextConnection();
  }
  await Promise.all([client.close(), client.close(), sent]);
}
console.log(process.getActiveResourcesInfo().filter((kind) => /^(?:TCP|Timeout|Connect)/.test(kind)));
// The relay's own writes would wait for ever.
relay.cut();
