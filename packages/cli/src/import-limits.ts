import type { ImportLimit } from '@lockstep/api';
import { defaultHost, hostOf, plainName, topicOfRetained } from '@lockstep/kernel';

import { formatCount } from './offline/texts.ts';

/** The number of queues that are printed. */
const printedMax = 20;

const effectTexts: Readonly<Record<ImportLimit['effect'], (messages: string) => string>> = {
  'left-out': (messages) => `has kept out ${messages}`,
  destroys: (messages) => `DESTROYS ${messages}, the oldest first`,
  'dead-letters': (messages) => `makes dead letters of ${messages}, the oldest first`,
  refuses: (messages) => `is exceeded by ${messages}, so the queue takes no new ones until it has room again`,
};

/** Returns the warnings about the queues whose limits an import has met. */
export function describeImportLimits(limits: readonly ImportLimit[]): readonly string[] {
  const lines = limits.slice(0, printedMax).map(({ queue, messages, limit, effect }) => {
    const plain = plainName(topicOfRetained(queue) ?? queue);
    const name = hostOf(queue) === defaultHost ? plain : `${plain} in ${hostOf(queue)}`;
    return `warning: the limit of ${name} (${limit}) ${effectTexts[effect](formatCount(messages, 'message'))}`;
  });
  const others = limits.slice(printedMax);
  const messages = formatCount(
    others.reduce((sum, one) => sum + one.messages, 0),
    'message',
  );
  return others.length === 0
    ? lines
    : [...lines, `warning: ${messages} did not fit into ${formatCount(others.length, 'more queue')}`];
}
