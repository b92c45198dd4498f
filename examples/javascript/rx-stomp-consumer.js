import { RxStomp } from '@stomp/rx-stomp';

const nodes = ['ws://127.0.0.1:61614', 'ws://127.0.0.1:61624', 'ws://127.0.0.1:61634'];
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

// `watch` subscribes again after each reconnect.
stomp.watch({ destination: '/queue/orders', subHeaders: { ack: 'client-individual' } }).subscribe((message) => {
  if (message.headers['message-id'] === 'revoked') return; // a notice for lockstep-worker:true, not a job
  console.log(message.body); // process the message, then acknowledge it
  message.ack();
});
stomp.activate();
