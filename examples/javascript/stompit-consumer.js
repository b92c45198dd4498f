import { stayConnected } from './stompit-connect.js';

stayConnected((client) => {
  client.subscribe({ destination: '/queue/orders', ack: 'client-individual' }, (error, message) => {
    if (error) return;
    message.readString('utf-8', (readError, body) => {
      if (readError) return;
      if (message.headers['message-id'] === 'revoked') return; // a notice for lockstep-worker:true, not a job
      console.log(body); // process the message, then acknowledge it
      client.ack(message);
    });
  });
});
