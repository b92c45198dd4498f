import { z } from 'zod';

import type { Answer } from './fields.ts';

export const diagnosisViewSchema = z.object({
  configuration: z.unknown().describe('The last loaded configuration, without secrets'),
  replicatedLog: z.unknown(),
  process: z.unknown().describe('Versions, memory and other details of the process'),
  log: z.string().describe('The last lines of the log'),
});
export type Diagnosis = Answer<typeof diagnosisViewSchema>;

export const reloadDoneSchema = z.object({
  done: z.literal(true),
  atNextStart: z.array(z.string()).describe('Changed keys that take effect only after a restart'),
});
export type ReloadDone = Answer<typeof reloadDoneSchema>;
