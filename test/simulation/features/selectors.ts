import { History } from '../../history/history.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { numberOf, duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

const colours = ['red', 'green', 'blue'];

/**
 * Consumers with selectors, none of which matches all messages. Each must get only matching messages, and messages for
 * one consumer must not block those for another.
 */
export class Selectors implements Feature {
  readonly histories: readonly History[] = [new History({ isUnique: true })];
  readonly #consumers: readonly FeatureConsumer[];
  readonly #producer: ProducerScript;

  constructor(context: FeatureContext) {
    const [history] = this.histories as [History];
    const destination = '/queue/chosen';
    const selectors = [
      ["colour = 'red'", /^red$/],
      ["colour LIKE 'gr%' AND number >= 0", /^green$/],
      ["colour NOT IN ('red', 'green')", /^blue$/],
      ["colour <> 'blue'", /^(red|green)$/],
    ] as const;
    this.#consumers = selectors.map(([selector, pattern], i) =>
      FeatureConsumer.start(context, `chosen${i + 1}`, {
        destination,
        history,
        headers: [
          ['selector', selector],
          ['prefetch-count', context.random.fork(selector).pick(['1', '10'])],
        ],
        check: (frame) => {
          const colour = frame.header('colour') ?? '';
          return pattern.test(colour)
            ? null
            : `a ${colour} message arrived at a consumer with the selector ${selector}`;
        },
      }),
    );
    const headersOf = (id: string): (readonly [string, string])[] => [
      duplicateIdHeader(id),
      ['colour', colours[(numberOf(id) >> 2) % colours.length]!],
      ['number', String(numberOf(id))],
    ];
    this.#producer = startProducer(context, 'chosen', { destination, history, headersOf });
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'the producer for consumers with selectors still waits for receipts';
    return this.histories[0]!.isComplete ? null : 'a message that matches a selector has not arrived';
  }

  get errors(): readonly string[] {
    return [...this.#producer.errors, ...this.#consumers.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'messages matched by selectors': this.#consumers.reduce((sum, { received }) => sum + received, 0) };
  }
}
