import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { stayConnected } from './stompit-connect.js';

const unconfirmed = new Map(); // messages by duplicate-id, in the order in which they were sent
let connection = null;

function send({ destination, body, id, resolve }) {
  const onReceipt = () => {
    unconfirmed.delete(id);
    resolve();
  };
  const headers = { destination, 'duplicate-id': id };
  if (body.includes('\0')) headers['content-length'] = Buffer.byteLength(body); // a NUL would end the frame
  connection.send(headers, { onReceipt }).end(body);
}

/** Resolves when the message's RECEIPT arrives. The broker stores one message per duplicate-id. */
function sendOnce(destination, body) {
  return new Promise((resolve) => {
    const message = { destination, body, id: randomUUID(), resolve };
    unconfirmed.set(message.id, message);
    if (connection !== null) send(message);
  });
}

// After each reconnect, repeat what has no RECEIPT.
stayConnected((client) => {
  client.once('error', () => (connection = null));
  connection = client;
  for (const message of unconfirmed.values()) send(message);
});

let last;
for await (const line of createInterface({ input: process.stdin })) {
  last = sendOnce('/queue/orders', line).then(() => console.log('stored', line));
}
await last; // the RECEIPTs arrive in order
process.exit();
