import { CommandError, exitCodes, printError } from '@lockstep/platform/program';

import type { LocalNode } from './cluster-file.ts';

/** The nodes of a local cluster. While the first node is down or paused, the others answer in its place. */
export class LocalNodes {
  /** The node that answered last comes first. */
  #nodes: readonly LocalNode[];

  constructor(nodes: readonly LocalNode[]) {
    this.#nodes = nodes;
  }

  /**
   * Sends a request to the admin port of one node after another, until one is reachable. A change goes only to the first.
   * @throws CommandError of the first node
   */
  async ask<Answer>(isChange: boolean, request: (admin: string) => Promise<Answer>): Promise<Answer> {
    const [first, ...others] = this.#nodes as [LocalNode, ...LocalNode[]];
    const outcome = await attempt(request, first);
    if (!(outcome instanceof CommandError)) return outcome;
    if (isChange && others.length > 0) {
      const flags = others.map(({ id, admin }) => `--admin ${admin} (node ${id})`).join(', ');
      throw new CommandError(outcome.exitCode, `${outcome.message}\nthe local cluster also has ${flags}`, outcome);
    }
    for (const node of others) {
      const answer = await attempt(request, node);
      if (answer instanceof CommandError) continue;
      printError(`lockstep: node ${first.id} does not answer, so node ${node.id} was asked (--admin ${node.admin})`);
      this.#nodes = [node, ...this.#nodes.filter((one) => one !== node)];
      return answer;
    }
    throw outcome;
  }
}

/** Returns the error if the node is unreachable. */
async function attempt<Answer>(
  request: (admin: string) => Promise<Answer>,
  { admin }: LocalNode,
): Promise<Answer | CommandError> {
  try {
    return await request(admin);
  } catch (error) {
    if (error instanceof CommandError && error.exitCode === exitCodes.unreachable) return error;
    throw error;
  }
}
