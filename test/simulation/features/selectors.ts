import { History } from '../../history/history.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { numberOf, duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

const colours = ['red', 'green', 'blue'];

/** Each selector with the colours that it matches. */
const plainSelectors = [
  ["colour = 'red'", /^red$/],
  ["colour LIKE 'gr%' AND number >= 0", /^green$/],
  ["colour NOT IN ('red', 'green')", /^blue$/],
  ["colour <> 'blue'", /^(red|green)$/],
] as const;

/** Every message has `size:10`. It is a number in the red ones, a string in the green ones, and null in the blue ones. */
const typedSelectors = [
  ['size = 10', /^red$/],
  ["size = '10'", /^green$/],
  ['size IS NULL', /^blue$/],
  ["size + 1 > 10 OR size LIKE '1%'", /^(red|green)$/],
] as const;
const sizeTypes = ['size=int', 'other=int', 'size=null'];

/**
 * Consumers with selectors, none of which matches all messages. Each must get only matching messages, and messages for
 * one consumer must not block those for another.
 */
export class Selectors implements Feature {
  readonly histories: readonly History[] = [new History({ isUnique: true })];
  readonly #consumers: readonly FeatureConsumer[];
  readonly #producer: ProducerScript;

  constructor(context: FeatureContext, kind: 'plain' | 'typed' = 'plain') {
    const [history] = this.histories as [History];
    const name = kind === 'typed' ? 'typed' : 'chosen';
    const destination = `/queue/${name}`;
    const selectors = kind === 'typed' ? typedSelectors : plainSelectors;
    this.#consumers = selectors.map(([selector, pattern], i) =>
      FeatureConsumer.start(context, `${name}${i + 1}`, {
        destination,
        history,
        headers: [
          ['selector', selector],
          ...(kind === 'typed' ? [['lockstep-typed-selector', 'true'] as const] : []),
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
      ...(kind === 'typed'
        ? ([
            ['size', '10'],
            ['jms-types', sizeTypes[(numberOf(id) >> 2) % colours.length]!],
          ] as const)
        : []),
    ];
    this.#producer = startProducer(context, name, { destination, history, headersOf });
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
