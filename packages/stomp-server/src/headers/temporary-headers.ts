import { optionalHeader } from './header-rule.ts';
import { choiceType } from './header-type.ts';
import type { HeaderRule } from './header-rule.ts';

/** The header of a SEND that concerns a named temporary destination. It is never stored. */
export const temporaryActionHeader: HeaderRule<'claim' | 'delete' | 'check' | 'optional' | null> = optionalHeader(
  'lockstep-temporary',
  choiceType(['claim', 'delete', 'check', 'optional']),
  'Only for a [named temporary destination](../clients/request-reply.md#named-temporary-destinations). `claim` creates it or claims it again, and `delete` deletes it; such a SEND delivers nothing. `check` refuses a reply to its full name if it no longer exists, and `optional` drops a reply to its chosen name instead of refusing it.',
);
