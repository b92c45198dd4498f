import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { AnswerQuestion, LogMemberStatus, QuestionOutcome } from '@lockstep/raft-log';

import { NodeRequests } from '../../src/requests/node-requests.ts';

/** Nodes that exchange requests and replies as JSON, without delay. */
export class RequestNetwork {
  master: string | null = 'a';
  /** How each node replies. A node without an entry is silent. */
  readonly nodes: Map<string, AnswerQuestion> = new Map();
  /** The requests so far, with their receivers. */
  readonly sent: [to: string, json: string][] = [];
  readonly replies: unknown[] = [];
  /** The number of the next replies that get lost. */
  lost = 0;
  /** Warnings and errors of all nodes. */
  readonly logged: string[] = [];

  /** Adds a node and returns its requests. */
  join(name: string, members: () => readonly LogMemberStatus[] = () => []): NodeRequests {
    const write = (text: string): void => void this.logged.push(text);
    return new NodeRequests({
      node: name as NodeId,
      log: { ...silentLogger, warn: write, error: write },
      members,
      questions: {
        onQuestion: (answer) => void this.nodes.set(name, answer),
        ask: (member, json) => this.#send(member, json, false),
        askLeader: async (json) => (this.master === null ? 'no-leader' : this.#send(this.master, json, true)),
      },
    });
  }

  /** The node gives this reply to every request. With null, it stands for a version that does not know them. */
  replyWith(name: string, reply: unknown): void {
    this.nodes.set(name, async () => reply);
  }

  async #send(to: string, request: unknown, asMaster: boolean): Promise<QuestionOutcome> {
    const json = JSON.stringify(request);
    this.sent.push([to, json]);
    const reply = await this.nodes.get(to)?.(JSON.parse(json), asMaster);
    if (reply === undefined || this.lost-- > 0) return 'silent';
    this.replies.push(reply);
    return reply === null ? 'declined' : { answer: JSON.parse(JSON.stringify(reply)) };
  }
}

/** Voters that are alive. */
export function voters(...names: readonly string[]): readonly LogMemberStatus[] {
  return names.map((id) => ({ id, part: 'voter', alive: true }) as LogMemberStatus);
}
