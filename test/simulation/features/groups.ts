import { History } from '../../history/history.ts';
import { idOf } from '../sim-workload.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { numberOf, duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

const groups = 5;

/**
 * Message groups with several consumers. The messages of a group must keep their order, even if consumers disconnect.
 * `SessionWatch` checks that only one consumer has unsettled messages of a group.
 */
export class Groups implements Feature {
  /** Messages of different groups may change their order. */
  readonly histories: readonly History[] = [new History({ isUnique: true, isUnordered: true })];
  readonly #consumers: readonly FeatureConsumer[];
  readonly #producer: ProducerScript;
  readonly #received = new Set<number>();
  readonly #holders = new Map<number, string>();
  #moves = 0;

  constructor(context: FeatureContext) {
    const [history] = this.histories as [History];
    const destination = '/queue/grouped';
    this.#consumers = ['grouped1', 'grouped2', 'grouped3'].map((name) => {
      const headers = [['prefetch-count', context.random.fork(name).pick(['1', '3', '50'])]] as const;
      const check = (frame: Parameters<typeof idOf>[0]): string | null => this.#check(numberOf(idOf(frame)), name);
      return FeatureConsumer.start(context, name, { destination, history, headers, check });
    });
    const headersOf = (id: string): (readonly [string, string])[] => [
      duplicateIdHeader(id),
      ['JMSXGroupID', `g${numberOf(id) % groups}`],
      ['persistent', String(numberOf(id) % 3 !== 0)],
    ];
    this.#producer = startProducer(context, 'grouped', { destination, history, headersOf, messages: 200 });
  }

  #check(number: number, name: string): string | null {
    const group = number % groups;
    if ((this.#holders.get(group) ?? name) !== name) this.#moves++;
    this.#holders.set(group, name);
    this.#received.add(number);
    if (number < groups || this.#received.has(number - groups)) return null;
    return `message ${number} of group g${group} arrived before ${number - groups}`;
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'the producer of message groups still waits for receipts';
    return this.histories[0]!.isComplete ? null : 'a message of a group has not arrived';
  }

  get errors(): readonly string[] {
    return [...this.#producer.errors, ...this.#consumers.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'groups moved to another consumer': this.#moves };
  }
}
