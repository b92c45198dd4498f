import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { stayConnected } from './stompit-connect.js';

const unconfirmed = new Map(); // bodies by duplicate-id, in the order in which they were sent
let connection = null;
let inputEnded = false;

function endIfDone() {
  if (inputEnded && unconfirmed.size === 0) connection?.disconnect(() => process.exit());
}

function send(id, body) {
  const onReceipt = () => {
    unconfirmed.delete(id);
    console.log('stored', body);
    endIfDone();
  };
  connection.send({ destination: '/queue/orders', 'duplicate-id': id }, { onReceipt }).end(body);
}

// After each reconnect, repeat what has no RECEIPT. The broker stores one message per duplicate-id.
stayConnected((client) => {
  client.once('error', () => (connection = null));
  connection = client;
  for (const [id, body] of unconfirmed) send(id, body);
  endIfDone();
});

for await (const line of createInterface({ input: process.stdin })) {
  const id = randomUUID();
  unconfirmed.set(id, line);
  if (connection !== null) send(id, line);
}
inputEnded = true;
endIfDone();
