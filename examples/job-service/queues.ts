// The queues that the API and the workers share. Both get their types from these schemas.
import type { StompClient } from 'lockstep/client';
import { z } from 'zod';

export const { BROKER = 'failover:(tcp://127.0.0.1:61613,tcp://127.0.0.1:61623,tcp://127.0.0.1:61633)' } = process.env;

export const Items = z.array(z.string());
export const InvoiceNumbers = z.array(z.int());
export const Invoice = z.object({ number: z.string().regex(/^\d+$/), items: Items });
export const Statement = z.object({ numbers: InvoiceNumbers });

export function queuesOf(client: StompClient) {
  return {
    invoices: client.queue('invoices', { schema: Invoice }),
    statements: client.queue('statements', { schema: Statement, result: z.object({ euros: z.number() }) }),
    counts: client.queue('counts'),
  };
}
