import { DestinationPattern } from '@lockstep/core';
import { appliesToHost, hostOf, plainName } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import type { SecuritySettings } from './security-settings.ts';
import { USER_PLACEHOLDER, withUserLevel } from './user-level.ts';

type Rules = SecuritySettings['permissions'];

/** Returns the queues whose first matching entry of `permissions` has other values afterwards. */
export function* findWithOtherRules(queues: readonly string[], before: Rules, after: Rules): Steps<readonly string[]> {
  if (JSON.stringify(before) === JSON.stringify(after)) return [];
  if (before === null || after === null) return queues;
  const [old, fresh] = [before, after].map((rules) =>
    rules.map(({ host, match, ...values }) => {
      const isPerUser = match.includes(USER_PLACEHOLDER);
      const text = JSON.stringify(isPerUser ? [match, values] : values);
      return { host, pattern: DestinationPattern.parse(withUserLevel(match, '*')), text, isPerUser };
    }),
  );
  const changed: string[] = [];
  for (const queue of queues) {
    const [host, plain] = [hostOf(queue), plainName(queue)];
    const [one, other] = [old!, fresh!].map((rules) => {
      // An entry with `{user}` applies to one user only, so the next matching entry counts too.
      let texts = '';
      for (const rule of rules) {
        const { pattern, text, isPerUser } = rule;
        if (!appliesToHost(rule, host) || pattern?.covers(plain) !== true) continue;
        texts += text;
        if (!isPerUser) break;
      }
      return texts;
    });
    if (one !== other) changed.push(queue);
    yield 1 + before.length + after.length;
  }
  return changed;
}
