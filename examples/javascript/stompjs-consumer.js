import { Client } from '@stomp/stompjs';

const nodes = ['ws://127.0.0.1:61614', 'ws://127.0.0.1:61624', 'ws://127.0.0.1:61634'];
let attempts = Math.floor(Math.random() * nodes.length);

const client = new Client({
  webSocketFactory: () => new WebSocket(nodes[attempts++ % nodes.length], 'v12.stomp'),
  connectHeaders: { login: 'shop', passcode: 'secret' },
  reconnectDelay: 1000,
  connectionTimeout: 5000,
  discardWebsocketOnCommFailure: true, // a silent node does not confirm the close
  onStompError: ({ headers }) => console.error(headers.message),
});

// Called again for each new connection.
client.onConnect = () => {
  const onMessage = (message) => {
    if (message.headers['message-id'] === 'revoked') return; // a notice for lockstep-worker:true, not a job
    console.log(message.body); // process the message, then acknowledge it
    message.ack();
  };
  client.subscribe('/queue/orders', onMessage, { ack: 'client-individual' });
};
client.activate();
