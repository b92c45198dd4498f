import { connect } from 'node:net';
import stompit from 'stompit';

const nodes = [61613, 61623, 61633].map((port) => ({ host: '127.0.0.1', port }));
const connectHeaders = { host: 'localhost', login: 'shop', passcode: 'secret', 'heart-beat': '10000,10000' };
let attempts = Math.floor(Math.random() * nodes.length);

/** Calls `onConnected` with a new client at first, and again after each failure. */
export function stayConnected(onConnected) {
  const client = new stompit.Client(connect(nodes[attempts++ % nodes.length]));
  const timer = setTimeout(() => client.destroy(new Error('the node does not answer')), 5000);
  client.once('error', (error) => {
    console.error(error.message);
    setTimeout(stayConnected, 1000, onConnected);
  });
  // The library's own handler ends the process. The library sets it for CONNECT, and again after CONNECTED.
  const onErrorFrame = ({ headers }) => client.destroy(new Error(headers.message));
  client.connect(connectHeaders, (error) => {
    clearTimeout(timer);
    if (error) return;
    client.setCommandHandler('ERROR', onErrorFrame);
    onConnected(client);
  });
  client.setCommandHandler('ERROR', onErrorFrame);
}
