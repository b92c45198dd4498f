import { copiesMax } from './records.ts';
import type { Records } from './records.ts';

interface Effects {
  readonly sends: string[];
  readonly acks: string[];
}

function effectsOf({ messages, transactionAcks }: Records): Map<string, Effects> {
  const effects = new Map<string, Effects>();
  const of = (transaction: string): Effects => effects.getOrInsert(transaction, { sends: [], acks: [] });
  for (const { id, transaction } of messages.values()) if (transaction !== undefined) of(transaction).sends.push(id);
  for (const { id, transaction } of transactionAcks) of(transaction!).acks.push(id);
  return effects;
}

/**
 * Finds transactions of which one part took effect and another did not. A message that is settled in a transaction,
 * with what the transaction sends, must be processed by exactly one transaction that took effect.
 */
export function findHalfTransactions(records: Records): readonly string[] {
  const { messages, outcomes } = records;
  const found: string[] = [];
  const processed = new Map<string, string[]>();
  for (const [transaction, { sends, acks }] of effectsOf(records)) {
    const visible = sends.filter((id) => messages.get(id)!.deliveries.length > 0);
    if (visible.length === 0) continue;
    if (visible.length < sends.length)
      found.push(`${transaction} (${outcomes.get(transaction)}): ${visible.join(', ')} of ${sends.join(', ')}`);
    for (const id of acks) processed.getOrInsert(id, []).push(transaction);
  }
  const inputs = new Set(records.transactionAcks.map(({ id }) => id));
  for (const id of inputs) {
    const by = processed.get(id) ?? [];
    const message = messages.get(id)!;
    if (by.length > copiesMax(message)) found.push(`${id} was processed by ${by.join(' and ')}`);
    if (by.length === 0 && message.confirmedMs !== null)
      found.push(`${id} is settled, and no transaction that settled it has sent anything`);
  }
  return found;
}
