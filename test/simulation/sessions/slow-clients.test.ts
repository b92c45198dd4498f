import { encodeText } from '@lockstep/kernel';
import { FrameParser } from '@lockstep/stomp-server/codec';
import { SimRandom, SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { History } from '../../history/history.ts';
import { judge } from '../../history/verdict.ts';
import type { SimClient } from '../sim-client.ts';
import { slowQueue, SlowConsumer } from './slow-clients.ts';

const limits = { headerBytesMax: 1000, headersMax: 10, bodyBytesMax: 1000 };

/** A consumer that receives messages and settles none. */
class TestConsumer {
  readonly history: History = new History();
  readonly #client = { open: false, send() {} } as unknown as SimClient;
  readonly #consumer: SlowConsumer;

  constructor() {
    const { clock } = new SimWorld(1).host('clients').start();
    this.#consumer = new SlowConsumer({
      name: 'hc1',
      history: this.history,
      random: new SimRandom(1),
      clock,
      prefetch: 4,
    });
    this.connect();
  }

  connect(): void {
    this.#consumer.connected(this.#client);
  }

  disconnect(): void {
    this.#consumer.disconnected();
  }

  /** Delivers the producer's message with this number, which is also its position in the log. */
  receive(number: number): void {
    this.history.sent(`hs1-${number}`);
    const parser = new FrameParser(limits);
    parser.version = '1.2';
    const headers = `destination:${slowQueue}\nmessage-id:${number}\nsubscription:0\nack:${number}`;
    parser.feed(encodeText(`MESSAGE\n${headers}\n\nhs1-${number}\0`));
    this.#consumer.frame(this.#client, parser.next()!);
  }
}

t.test('a change of a producer’s order on one connection is reported', (t) => {
  const consumer = new TestConsumer();
  consumer.receive(23);
  consumer.receive(17);
  t.same(judge(consumer.history.events).reordered, ['hs1-17 after 23, hs1/ at hc1 (1)']);
  t.end();
});

t.test('a consumer may receive older messages after a reconnect', (t) => {
  const consumer = new TestConsumer();
  consumer.receive(23);
  consumer.disconnect();
  consumer.connect();
  consumer.receive(17);
  consumer.receive(29);
  t.same(judge(consumer.history.events).reordered, []);
  t.end();
});
