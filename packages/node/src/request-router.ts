import type { AnswerQuestion, MemberQuestions } from '@lockstep/raft-log';

/**
 * Lets several handlers answer the questions that members ask each other. Each handler returns null for questions that
 * it does not know.
 */
export class RequestRouter implements MemberQuestions {
  readonly #questions: MemberQuestions;
  readonly #handlers: AnswerQuestion[] = [];
  readonly askLeader: MemberQuestions['askLeader'];
  readonly ask: MemberQuestions['ask'];

  constructor(questions: MemberQuestions) {
    this.#questions = questions;
    this.askLeader = (question) => questions.askLeader(question);
    this.ask = (member, question, timeoutMs) => questions.ask(member, question, timeoutMs);
    this.#questions.onQuestion((question, asLeader) => this.#answer(question, asLeader));
  }

  onQuestion(answer: AnswerQuestion): void {
    this.#handlers.push(answer);
  }

  async #answer(question: unknown, asLeader: boolean): Promise<unknown> {
    for (const handler of this.#handlers) {
      const answer = await handler(question, asLeader);
      if (answer !== null) return answer;
    }
    return null;
  }
}
