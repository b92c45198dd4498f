import stompit from 'stompit';

const servers = 'failover:(tcp://127.0.0.1:61613,tcp://127.0.0.1:61623,tcp://127.0.0.1:61633)';
const connectHeaders = { host: 'localhost', login: 'shop', passcode: 'secret', 'heart-beat': '10000,10000' };
const failover = new stompit.ConnectFailover(servers, { maxReconnectDelay: 1000, connect: { connectHeaders } });

// Called again for each new connection.
failover.connect((failure, client, reconnect) => {
  if (failure) throw failure;
  client.once('error', reconnect);
  client.once('end', reconnect);
  // The library's own handler ends the process.
  client.setCommandHandler('ERROR', ({ headers }) => {
    console.error(headers.message);
    client.destroy();
  });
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
