import type { ComparisonQuery, PendingSchedule } from '@lockstep/core';
import { comparedAtOnceMax } from '@lockstep/node';
import type { BrokerAnswers, BrokerBasis, ComparisonOutcome } from '@lockstep/node';

import type { CommandPorts } from '../offline/command-ports.ts';
import { joinAncestors } from './compare-logs.ts';
import type { Lineage } from './compare-logs.ts';

const path = '/api/v1/import/comparison';
const answerMs = 60_000;

type Answer = Extract<ComparisonOutcome, { readonly done: true }>;
type QuestionKind = Exclude<keyof ComparisonQuery, 'shared'>;

/** Asks the running broker, through its admin port, what a comparison with old logs needs to know. */
export class BrokerView {
  readonly basis: BrokerBasis;
  readonly lineage: Lineage;
  readonly #ports: CommandPorts;

  private constructor(ports: CommandPorts, basis: BrokerBasis) {
    this.#ports = ports;
    this.basis = basis;
    const noticed = basis.formers.map((former) => ({ ...former, term: 0 }));
    this.lineage = { clusterId: basis.clusterId, ancestors: joinAncestors(basis.successions, noticed) };
  }

  /** @throws CommandError */
  static async open(ports: CommandPorts): Promise<BrokerView> {
    const { basis } = (await ports.post(path, {}, answerMs)) as Answer;
    return new BrokerView(ports, basis!);
  }

  /** Returns an answer for each question. `shared`: see `ComparisonQuery`. @throws CommandError */
  async ask<Kind extends QuestionKind>(
    shared: number,
    kind: Kind,
    questions: ComparisonQuery[Kind],
  ): Promise<readonly BrokerAnswers[Kind][number][]> {
    const parts = await this.#askInParts(shared, kind, questions);
    return parts.flatMap<BrokerAnswers[Kind][number]>((answers) => answers[kind]);
  }

  /** See `BrokerAnswers.resentJobs`. @throws CommandError */
  async findResentSchedules(shared: number, ids: ComparisonQuery['ids']): Promise<readonly (PendingSchedule | null)[]> {
    const parts = await this.#askInParts(shared, 'ids', ids);
    return parts.flatMap((answers) => answers.resentJobs);
  }

  async #askInParts(
    shared: number,
    kind: QuestionKind,
    questions: readonly unknown[],
  ): Promise<readonly BrokerAnswers[]> {
    const parts: BrokerAnswers[] = [];
    for (let from = 0; from < questions.length; from += comparedAtOnceMax) {
      const some = questions.slice(from, from + comparedAtOnceMax);
      const query = { shared, queues: [], ids: [], messages: [], topics: [], [kind]: some };
      const { answers } = (await this.#ports.post(path, { query }, answerMs)) as Answer;
      parts.push(answers!);
    }
    return parts;
  }
}
