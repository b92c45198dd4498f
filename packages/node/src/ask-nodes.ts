import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus, MemberQuestions } from '@lockstep/raft-log';

/** The combined answers of all nodes. */
export interface NodeAnswers<Item> {
  readonly items: readonly Item[];
  /** Members that serve clients and have not answered. */
  readonly missing: readonly NodeId[];
}

export interface AskingNode {
  readonly node: NodeId;
  readonly questions: MemberQuestions;
  /** All members of the cluster, this node included. */
  readonly members: () => readonly LogMemberStatus[];
}

/** Asks the other nodes that serve clients, and combines the lists that they return. */
export async function askNodes<Item>(
  { node, questions, members }: AskingNode,
  question: object,
  timeoutMs?: number,
): Promise<NodeAnswers<Item>> {
  const others = members().filter(({ id, part }) => id !== node && part !== 'witness');
  const answers = await Promise.all(
    others.map(async ({ id, alive }) => ({ id, items: alive ? await questions.ask(id, question, timeoutMs) : null })),
  );
  return {
    items: answers.flatMap(({ items }) => (Array.isArray(items) ? (items as readonly Item[]) : [])),
    missing: answers.filter(({ items }) => !Array.isArray(items)).map(({ id }) => id),
  };
}
