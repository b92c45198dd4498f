import type { Delivery, HistoryEvent, SentMessage, WithoutTime } from './history.ts';
import { judge } from './verdict.ts';
import type { Verdict } from './verdict.ts';

export type Step = WithoutTime<HistoryEvent>;

export const at = (atMs: number, step: Step): HistoryEvent => ({ ...step, atMs });

export const verdictOf = (...steps: readonly Step[]): Verdict => judge(steps.map((step, i) => at(i, step)));
/** The rules that a history breaks. */
export const broken = (...steps: readonly Step[]): readonly string[] =>
  Object.entries(verdictOf(...steps))
    .filter(([, list]) => (list as readonly string[]).length > 0)
    .map(([rule]) => rule);

export const sent = (id: string, more: Partial<SentMessage> = {}): Step => ({
  type: 'sent',
  id,
  channel: 'q',
  ...more,
});
export const confirmed = (id: string): Step => ({ type: 'confirmed', id });
export const delivered = (
  id: string,
  consumer: string = 'c',
  isMarked: boolean = false,
  more: Partial<Delivery> = {},
): Step => ({
  type: 'delivered',
  id,
  channel: 'q',
  consumer,
  isMarked,
  ...more,
});
export const acknowledged = (id: string, consumer: string = 'c', transaction?: string): Step => ({
  type: 'acknowledged',
  id,
  consumer,
  ...(transaction === undefined ? {} : { transaction }),
});
export const settled = (id: string, consumer: string = 'c'): Step => ({ type: 'settled', id, consumer });
export const processed = (id: string, consumer: string = 'c'): readonly Step[] => [
  delivered(id, consumer),
  acknowledged(id, consumer),
  settled(id, consumer),
];
