import { forecastLosses } from '@lockstep/core';
import type { Broker, LossForecast } from '@lockstep/core';
import { runInTurns } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import { DestinationPolicies } from '../destination-policies.ts';
import type { NodeRequests } from '../requests/node-requests.ts';
import type { RulesChange } from './types.ts';

/** Predicts which messages a change of the policies destroys, on whichever node an operator asks. */
export class ForecastService {
  readonly #request: NodeRequests['forecastLosses'];
  readonly #forecast: (change: RulesChange) => Promise<LossForecast>;

  constructor(clock: Clock, broker: Broker, requests: NodeRequests) {
    this.#request = requests.forecastLosses;
    this.#forecast = ([before, after]) =>
      runInTurns(clock, forecastLosses(broker, new DestinationPolicies(before), new DestinationPolicies(after)));
    this.#request.serve(this.#forecast);
  }

  /** The master answers. If it is too old or too slow, this node estimates the losses without knowing consumers. */
  async losses(...change: RulesChange): Promise<LossForecast> {
    return (await this.#request.ask(change)).reply ?? { ...(await this.#forecast(change)), isEstimate: true };
  }
}
