// Every callback throws each time, in a program that logs uncaught errors and goes on.
import { connect } from 'lockstep/client';

import { startRelay } from './relay.mjs';

process.on('uncaughtException', ({ message }) => console.log(message));
const throwing = (name) => () => {
  throw new Error(name);
};

const relay = await startRelay(process.argv[2]);
const client = await connect(`failover:(${relay.url})?updateURIsSupported=false`, {
  connectTimeoutMs: Infinity,
  onConnected: throwing('onConnected'),
  onDisconnected: throwing('onDisconnected'),
  onClosed: throwing('onClosed'),
});
const messages = await client.subscribe('/queue/callbacks');
relay.cut();
await client.send('/queue/callbacks', 'received');
const { value: message } = await messages.next();
console.log(message.text(), await message.ack());
await client.close();
