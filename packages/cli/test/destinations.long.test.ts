/** Policies of destinations on a real node, as a STOMP client sees them, and their reload by SIGHUP. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { started } from './program.ts';

const configuration = (destinations: string): string =>
  `data: data\nlisteners: [{ stomp: 0 }]\ndestinations: ${destinations}\n`;

/** A client that sends and receives single frames of STOMP 1.2. */
class FrameClient {
  readonly #socket: Socket;
  #text = '';

  constructor(t: Test, port: number) {
    this.#socket = connect(port, '127.0.0.1').setEncoding('utf8');
    t.teardown(() => this.#socket.destroy());
    this.#socket.on('data', (text: string) => (this.#text += text));
  }

  send(command: string, headers: Readonly<Record<string, string>>, body = ''): void {
    const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}\n`);
    this.#socket.write(`${command}\n${lines.join('')}\n${body}\0`);
  }

  /** Returns the next frame. */
  async receive(): Promise<string> {
    for (;;) {
      const end = this.#text.indexOf('\0');
      if (end !== -1) {
        const frame = this.#text.slice(0, end).trimStart();
        this.#text = this.#text.slice(end + 1);
        return frame;
      }
      await once(this.#socket, 'data');
    }
  }

  async message(): Promise<{ readonly ack: string; readonly text: string }> {
    const text = await this.receive();
    return { ack: /^ack:(.*)$/m.exec(text)?.[1] ?? '', text };
  }
}

async function connected(t: Test, port: number): Promise<FrameClient> {
  const client = new FrameClient(t, port);
  client.send('CONNECT', { 'accept-version': '1.2', host: 'h' });
  t.match(await client.receive(), /^CONNECTED\n/);
  return client;
}

t.test('policies set the delivery limit and the dead letter queue, and SIGHUP reloads them', async (t) => {
  const rules =
    '[{ match: /queue/orders.>, maxDeliveries: 2, deadLetter: individual }, { match: /queue/log, deadLetter: none }]';
  const directory = t.testdir({ 'lockstep.yaml': configuration(rules) });
  const file = join(directory, 'lockstep.yaml');
  const program = started(['start', '--config', file]);
  t.teardown(() => program.child.kill('SIGKILL'));
  const port = Number(
    String((await program.serving())['stomp'])
      .split(':')
      .at(-1),
  );
  const client = await connected(t, port);
  const queues = ['orders.eu', 'log', 'DLQ.orders.eu', 'ActiveMQ.DLQ', 'other'];
  for (const name of queues) {
    client.send('SUBSCRIBE', { id: name, destination: `/queue/${name}`, ack: 'client-individual', receipt: name });
    t.equal((await client.receive()).trim(), `RECEIPT\nreceipt-id:${name}`);
  }
  const nack = async (more: Readonly<Record<string, string>> = {}): Promise<string> => {
    const { ack, text } = await client.message();
    client.send('NACK', { id: ack, ...more });
    return text;
  };

  client.send('SEND', { destination: '/queue/orders.eu' }, 'order');
  await nack();
  t.match(await nack(), /\ndelivery-count:2\n/);
  const dead = await client.message();
  t.match(dead.text, /\nsubscription:DLQ\.orders\.eu\n/);
  t.match(dead.text, /\ndead-letter-reason:max-deliveries\noriginal-destination:\/queue\/orders\.eu\n/);
  client.send('ACK', { id: dead.ack });

  client.send('SEND', { destination: '/queue/log' }, 'dropped');
  await nack({ action: 'dead-letter' });
  client.send('SEND', { destination: '/queue/other' }, 'shared');
  await nack({ action: 'dead-letter' });
  const shared = await client.message();
  t.match(shared.text, /\nsubscription:ActiveMQ\.DLQ\n/);
  t.match(shared.text, /\n\nshared$/, 'the dropped message is in no dead letter queue');

  await writeFile(file, configuration('[{ match: ">", maxDeliveries: 1 }]'));
  program.child.kill('SIGHUP');
  t.match(await program.line('reloaded users, permissions, certificates, destinations, links and log level'), {
    destinations: 1,
  });
  client.send('SEND', { destination: '/queue/orders.eu' }, 'second');
  await nack();
  t.match((await client.message()).text, /\nsubscription:ActiveMQ\.DLQ\n/);
});

t.test('a subscription can set the delivery limit of messages that it returns', async (t) => {
  const directory = t.testdir({ 'lockstep.yaml': configuration('[]') });
  const program = started(['start', '--config', join(directory, 'lockstep.yaml')]);
  t.teardown(() => program.child.kill('SIGKILL'));
  const port = Number(
    String((await program.serving())['stomp'])
      .split(':')
      .at(-1),
  );
  const client = await connected(t, port);
  client.send('SUBSCRIBE', { id: 's', destination: '/queue/q', ack: 'client', 'max-deliveries': '1' });
  client.send('SUBSCRIBE', { id: 'd', destination: '/queue/ActiveMQ.DLQ' });
  client.send('SEND', { destination: '/queue/q' }, 'm');
  client.send('NACK', { id: (await client.message()).ack });
  t.match(await client.receive(), /\nsubscription:d\n/);
});

t.test('a repeated SEND gets a receipt but adds no message, even after the node was killed', async (t) => {
  const directory = t.testdir({ 'lockstep.yaml': configuration('[]') });
  for (const round of ['first', 'second']) {
    const program = started(['start', '--config', join(directory, 'lockstep.yaml')]);
    t.teardown(() => program.child.kill('SIGKILL'));
    const port = Number(
      String((await program.serving())['stomp'])
        .split(':')
        .at(-1),
    );
    const client = await connected(t, port);
    for (const header of ['duplicate-id', '_AMQ_DUPL_ID']) {
      client.send('SEND', { destination: '/queue/q', [header]: 'order-4711', receipt: header }, round);
      t.equal((await client.receive()).trim(), `RECEIPT\nreceipt-id:${header}`);
    }
    client.send('SEND', { destination: '/queue/q', 'duplicate-id': `of-${round}` }, `new in the ${round}`);
    if (round === 'second') {
      client.send('SUBSCRIBE', { id: 's', destination: '/queue/q' });
      const bodies = [await client.receive(), await client.receive(), await client.receive()].map(
        (frame) => frame.split('\n\n')[1],
      );
      t.same(bodies, ['first', 'new in the first', 'new in the second']);
    } else {
      client.send('SEND', { destination: '/queue/other', receipt: 'last' });
      await client.receive();
    }
    program.child.kill('SIGKILL');
    await program.ended;
  }
});
