import type { FilterKey, MessageFilter } from '../../src/index.ts';
import { bodyOf, subscribe } from './test-bench.ts';
import type { UnsentRequest } from './test-bench.ts';

/**
 * For `BrokerOptions.filterOf`. The selector is a regular expression. It is matched against a text made of the body, a
 * `!` if the message is redelivered, and a `#` followed by the delivery count.
 */
export function filterOf(selector: string): MessageFilter {
  const pattern = new RegExp(selector);
  const key = declarationKey(selector);
  return {
    ...(key === null ? {} : { key }),
    matches: (message, redelivered, count) => pattern.test(`${bodyOf(message)}${redelivered ? '!' : ''}#${count}`),
  };
}

/** For selectors that begin with `^a` or `^.a`: that character of the body. */
function declarationKey(selector: string): FilterKey | null {
  const [written, any = '', value = ''] = /^\^(\.?)(\w)(?![?*|])/.exec(selector) ?? [];
  if (written === undefined) return null;
  return { name: `character ${any.length}`, value, valueIn: (message) => bodyOf(message)[any.length] ?? null };
}

/** Subscription 1 of the session, with a selector. */
export function selecting(of: string, queue: string, selector: string, prefetch: number = 1000): UnsentRequest {
  return subscribe(of, 1, queue, prefetch, 1e6, { selector });
}
