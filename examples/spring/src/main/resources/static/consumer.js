import { client, show } from './page.js';

// Called again for each new connection.
client.onConnect = () => {
  const onMessage = (message) => {
    if (message.headers['message-id'] === 'revoked') return; // a notice for lockstep-worker:true, not a job
    show(message.body); // process the message, then acknowledge it
    message.ack();
  };
  client.subscribe('/queue/orders', onMessage, { ack: 'client-individual' });
};
client.activate();
