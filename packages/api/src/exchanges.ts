import { z } from 'zod';

import { exchangeAddress, exchangeTypes } from '@lockstep/kernel';

import type { Answer } from './fields.ts';
import { countSchema } from './fields.ts';

export const bindingsMax = 200;

const bindingSchema = z.object({
  address: z
    .string()
    .meta({ description: 'The exchange with the binding key', example: exchangeAddress('chat', 'room.#') }),
  topic: z.string().describe('The topic or pattern that this stands for'),
  queue: z.string().nullable().describe('The queue that collects it; null: clients subscribe to it'),
  consumers: countSchema('Consumers of the queue, or subscribers of the topic'),
  messages: countSchema('Messages that wait for them'),
});
export type ExchangeBinding = Answer<typeof bindingSchema>;

export const listedExchangeSchema = z
  .object({
    name: z.string().describe('With a `*` at its end: all exchanges that begin with the rest'),
    type: z.enum(exchangeTypes),
    topics: z.string().nullable().describe('Pattern of its topics; null: each exchange has its own'),
    isBuiltIn: z.boolean().describe('Whether it works without an entry in the settings, and has none'),
    bindings: z
      .object({ items: z.array(bindingSchema), count: countSchema('Number of bindings, listed or not') })
      .describe(`The first ${bindingsMax} of those that the user may see`),
  })
  .meta({ id: 'Exchange' });
export type ListedExchange = Answer<typeof listedExchangeSchema>;
