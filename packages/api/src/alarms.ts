import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema, nodeIdSchema, timestampSchema } from './fields.ts';
import { accountSchema } from './queues.ts';

export const alarmSchema = z
  .object({
    code: z.string().describe('Stable code for programs; see docs/operate/monitoring.md. New codes can be added'),
    severity: z.enum(['warning', 'critical']).describe('critical: clients are blocked or refused'),
    about: z.string().nullable().describe('Affected member, destination, link or virtual host; null: the node itself'),
    reason: z.string().describe('Explanation of the problem'),
    remedy: z.string().describe('Recommended action'),
    connection: z.string().exactOptional().describe('Id of the client connection that causes it'),
    queues: z
      .array(z.object({ name: z.string(), messages: countSchema('Its messages'), bytes: countSchema('Their size') }))
      .exactOptional()
      .describe('The largest queues, for an alarm about space and a user who may see all queues'),
    node: nodeIdSchema('Node that raised the alarm'),
    sinceMs: timestampSchema('Start of the alarm, by the clock of that node'),
  })
  .meta({ id: 'Alarm' });
export type AlarmView = Answer<typeof alarmSchema>;

const reasonSchema = z.looseObject({
  code: z
    .string()
    .describe(
      'Stable code for programs; see docs/operate/troubleshooting.md for its meaning and fields. New codes can be added',
    ),
  text: z.string().describe('Explanation with a remedy'),
});
export type ReasonView = Answer<typeof reasonSchema>;

export const explanationSchema = z
  .object({
    subject: z.string().describe('Subject in canonical form'),
    kind: z.enum(['queue', 'topic', 'message']),
    by: nodeIdSchema('Node that answered'),
    confirmed: z.boolean().describe('Whether the answer is from the master; other nodes know less'),
    summary: z.string().describe('Summary in one line'),
    account: accountSchema.exactOptional().describe('Present for a queue'),
    trace: z
      .object({
        destination: z.string().describe('Current destination'),
        path: z.array(z.string()).describe('Brokers that forwarded the message, the earliest first'),
        arrivedMs: timestampSchema('Time when it arrived from the last of them; 0: it was sent to this broker'),
      })
      .exactOptional()
      .describe('Present for a message that exists and can be read'),
    reasons: z.array(reasonSchema).describe('Reasons, the most important first'),
  })
  .meta({ id: 'Explanation' });
export type ExplanationView = Answer<typeof explanationSchema>;
export type MessageTrace = NonNullable<ExplanationView['trace']>;
