import { randomUUID } from 'node:crypto'; // browsers have crypto.randomUUID()
import { createInterface } from 'node:readline';
import { RxStomp } from '@stomp/rx-stomp';

const nodes = ['ws://127.0.0.1:61614', 'ws://127.0.0.1:61624', 'ws://127.0.0.1:61634'];
const unconfirmed = new Map(); // messages by duplicate-id, in the order in which they were sent
let attempts = Math.floor(Math.random() * nodes.length);

const stomp = new RxStomp();
stomp.configure({
  webSocketFactory: () => new WebSocket(nodes[attempts++ % nodes.length], 'v12.stomp'),
  connectHeaders: { login: 'shop', passcode: 'secret' },
  reconnectDelay: 1000,
  connectionTimeout: 5000,
  discardWebsocketOnCommFailure: true, // a silent node does not confirm the close
});
stomp.stompErrors$.subscribe(({ headers }) => console.error(headers.message));

function send({ destination, body, id }) {
  stomp.publish({ destination, body, headers: { 'duplicate-id': id, receipt: id } });
}

/** Resolves when the message's RECEIPT arrives. The broker stores one message per duplicate-id. */
function sendOnce(destination, body) {
  return new Promise((resolve) => {
    const message = { destination, body, id: randomUUID(), resolve };
    unconfirmed.set(message.id, message);
    if (stomp.connected()) send(message);
  });
}

// After each reconnect, repeat what has no RECEIPT.
stomp.connected$.subscribe(() => {
  for (const message of unconfirmed.values()) send(message);
});
stomp.unhandledReceipts$.subscribe(({ headers }) => {
  unconfirmed.get(headers['receipt-id'])?.resolve();
  unconfirmed.delete(headers['receipt-id']);
});
stomp.activate();

let last;
for await (const line of createInterface({ input: process.stdin })) {
  last = sendOnce('/queue/orders', line).then(() => console.log('stored', line));
}
await last; // the RECEIPTs arrive in order
await stomp.deactivate();
