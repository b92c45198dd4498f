import { optionalHeader } from './header-rule.ts';
import { choiceType } from './header-type.ts';
import type { HeaderRule } from './header-rule.ts';

/** The header of a SEND that concerns a named temporary destination. It is never stored. */
export const temporaryActionHeader: HeaderRule<'claim' | 'delete' | 'check' | null> = optionalHeader(
  'lockstep-temporary',
  choiceType(['claim', 'delete', 'check']),
  'Only for a [named temporary destination](../clients/request-reply.md#named-temporary-destinations). A SEND with `claim` or `delete` delivers nothing.',
);
