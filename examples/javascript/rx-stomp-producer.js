import { randomUUID } from 'node:crypto'; // browsers have crypto.randomUUID()
import { createInterface } from 'node:readline';
import { RxStomp } from '@stomp/rx-stomp';
import { WebSocket } from 'ws'; // Node.js only: browsers have WebSocket

const nodes = ['ws://127.0.0.1:61614', 'ws://127.0.0.1:61624', 'ws://127.0.0.1:61634'];
const unconfirmed = new Map(); // bodies by duplicate-id, in the order in which they were sent
let attempts = Math.floor(Math.random() * nodes.length);
let inputEnded = false;

const stomp = new RxStomp();
stomp.configure({
  webSocketFactory: () => new WebSocket(nodes[attempts++ % nodes.length], 'v12.stomp'),
  connectHeaders: { login: 'shop', passcode: 'secret' },
  reconnectDelay: 1000,
  connectionTimeout: 5000,
  discardWebsocketOnCommFailure: true, // a silent node does not confirm the close
});
stomp.stompErrors$.subscribe(({ headers }) => console.error(headers.message));

function endIfDone() {
  if (inputEnded && unconfirmed.size === 0) void stomp.deactivate();
}

function send(id, body) {
  stomp.publish({ destination: '/queue/orders', body, headers: { 'duplicate-id': id, receipt: id } });
}

// After each reconnect, repeat what has no RECEIPT. The broker stores one message per duplicate-id.
stomp.connected$.subscribe(() => {
  for (const [id, body] of unconfirmed) send(id, body);
});
stomp.unhandledReceipts$.subscribe(({ headers }) => {
  console.log('stored', unconfirmed.get(headers['receipt-id']));
  unconfirmed.delete(headers['receipt-id']);
  endIfDone();
});
stomp.activate();

for await (const line of createInterface({ input: process.stdin })) {
  const id = randomUUID();
  unconfirmed.set(id, line);
  if (stomp.connected()) send(id, line);
}
inputEnded = true;
endIfDone();
