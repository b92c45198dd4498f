import stompit from 'stompit';
import type { Client, IncomingMessage } from 'stompit';

import { AsyncQueue } from './async-queue.ts';
import type { Arrival, Library, Session } from './tour.ts';

async function receipted(say: (onReceipt: () => void) => void): Promise<void> {
  return new Promise((resolve) => say(resolve));
}

function arrivalOf(client: Client, message: IncomingMessage, body: Uint8Array): Arrival {
  return {
    body,
    headers: message.headers,
    ack: async (transaction) =>
      receipted((onReceipt) => client.ack(message, transaction === undefined ? {} : { transaction }, { onReceipt })),
    nack: async () => receipted((onReceipt) => client.nack(message, {}, { onReceipt })),
  };
}

function sessionOf(client: Client, resumed: () => Promise<Session>): Session {
  const lost = Promise.withResolvers<void>();
  client.on('error', lost.resolve);
  client.on('close', lost.resolve);
  return {
    send: async (destination, body, headers = {}) =>
      receipted((onReceipt) =>
        client.send({ ...headers, destination, 'content-length': body.length }, { onReceipt }).end(body),
      ),
    subscribe: (destination, ack) => {
      const arrivals = new AsyncQueue<Arrival>();
      client.subscribe({ destination, ack }, (error, message) => {
        if (error !== null) return;
        const chunks: Uint8Array[] = [];
        message.on('data', (chunk: Uint8Array) => chunks.push(chunk));
        message.on('end', () => arrivals.push(arrivalOf(client, message, Buffer.concat(chunks))));
      });
      return async () => arrivals.next();
    },
    begin: () => {
      const transaction = client.begin();
      return {
        id: String(transaction.id),
        send: (destination, body) => transaction.send({ destination }).end(body),
        end: async (how) =>
          receipted((onReceipt) => {
            if (how === 'COMMIT') transaction.commit({ onReceipt });
            else transaction.abort({ onReceipt });
          }),
      };
    },
    lost: lost.promise,
    resumed,
    leave: async () => new Promise((resolve) => client.disconnect(() => resolve())),
  };
}

/** `stompit`, whose fail-over creates a new client for the next server. */
export const stompIt: Library = {
  isRefused: async (port) => {
    const connectHeaders = { host: 'test', login: 'test', passcode: 'wrong' };
    // stompit 1.0.0 reports only the end of the connection. It throws the text of an ERROR where no caller can catch it, because `this`
    // is the frame, and not the client, in `onError` of its Client.js.
    process.once('uncaughtException', () => undefined);
    return new Promise((resolve) => {
      stompit.connect({ host: '127.0.0.1', port, connectHeaders }, (error) => resolve(error !== null));
    });
  },
  connect: async (ports, heartBeats) => {
    const connectHeaders = {
      host: 'test',
      login: 'test',
      passcode: 'test',
      'heart-beat': heartBeats.join(),
    };
    const servers = ports.map((port) => `tcp://127.0.0.1:${port}`).join(',');
    const options = {
      randomize: false,
      initialReconnectDelay: 100,
      useExponentialBackOff: false,
      // By default, stompit ends the connection when a heart-beat is 100 ms late.
      connect: { connectHeaders, heartbeatDelayMargin: 5000 },
    };
    const failover = new stompit.ConnectFailover(`failover:(${servers})`, options);
    return new Promise((resolve, reject) => {
      const sessions = new AsyncQueue<Session>();
      failover.connect((error, client, reconnect) => {
        if (error !== null) return reject(error);
        const resumed = async (): Promise<Session> => {
          reconnect();
          return sessions.next();
        };
        const session = sessionOf(client, resumed);
        sessions.push(session);
      });
      void sessions.next().then(resolve);
    });
  },
};
