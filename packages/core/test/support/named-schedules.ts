import { endlessRepeat } from '../../src/index.ts';
import type { MessageSchedule } from '../../src/index.ts';
import { send } from './test-bench.ts';
import type { UnsentRequest } from './test-bench.ts';

export interface Definition {
  readonly body?: string;
  readonly name?: string;
  readonly destination?: string;
  readonly periodMs?: number;
  readonly cron?: string;
  readonly zone?: string;
  readonly duplicateId?: string;
}

/** The SEND of a named schedule. Without `periodMs` and `cron` it is a removal. */
export function defineSchedule(definition: Definition): UnsentRequest {
  const { body = 'm', name = 'n', destination = '/queue/q', periodMs = 0, cron = '', zone = '' } = definition;
  const named = { name, zone, digest: [body.slice(0, 20), periodMs, cron, zone].join() };
  const schedule: MessageSchedule = { delayMs: 0, periodMs, repeat: periodMs > 0 ? endlessRepeat : 0, cron, named };
  return send('p', destination, body, { schedule, duplicateId: definition.duplicateId ?? '' });
}
