import { randomUUID } from 'node:crypto'; // browsers have crypto.randomUUID()
import { createInterface } from 'node:readline';
import { Client } from '@stomp/stompjs';

const nodes = ['ws://127.0.0.1:61614', 'ws://127.0.0.1:61624', 'ws://127.0.0.1:61634'];
const unconfirmed = new Map(); // messages by duplicate-id, in the order in which they were sent
let attempts = Math.floor(Math.random() * nodes.length);

const client = new Client({
  webSocketFactory: () => new WebSocket(nodes[attempts++ % nodes.length], 'v12.stomp'),
  connectHeaders: { login: 'shop', passcode: 'secret' },
  reconnectDelay: 1000,
  connectionTimeout: 5000,
  discardWebsocketOnCommFailure: true, // a silent node does not confirm the close
  onStompError: ({ headers }) => console.error(headers.message),
});

function send({ destination, body, id }) {
  client.publish({ destination, body, headers: { 'duplicate-id': id, receipt: id } });
}

/** Resolves when the message's RECEIPT arrives. The broker stores one message per duplicate-id. */
function sendOnce(destination, body) {
  return new Promise((resolve) => {
    const message = { destination, body, id: randomUUID(), resolve };
    unconfirmed.set(message.id, message);
    if (client.connected) send(message);
  });
}

// After each reconnect, repeat what has no RECEIPT.
client.onConnect = () => {
  for (const message of unconfirmed.values()) send(message);
};
client.onUnhandledReceipt = ({ headers }) => {
  unconfirmed.get(headers['receipt-id'])?.resolve();
  unconfirmed.delete(headers['receipt-id']);
};
client.activate();

let last;
for await (const line of createInterface({ input: process.stdin })) {
  last = sendOnce('/queue/orders', line).then(() => console.log('stored', line));
}
await last; // the RECEIPTs arrive in order
await client.deactivate();
