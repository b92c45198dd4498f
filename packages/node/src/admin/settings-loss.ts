import type { SettingsLoss } from '@lockstep/api';
import type { LossForecast } from '@lockstep/core';

export function lossOf({ destroyed, deadLettered, losses, count }: LossForecast): SettingsLoss {
  const certain = losses.filter(({ isConditional }) => !isConditional);
  // Conditional losses come last, so the list lacks no certain loss if it has a conditional one.
  const listsAll = count === losses.length || certain.length < losses.length;
  return { destroyed, deadLettered, ...(listsAll && { queues: [...new Set(certain.map(({ queue }) => queue))] }) };
}

export function exceedsLoss(loss: SettingsLoss, accepted: SettingsLoss): boolean {
  if (loss.destroyed > accepted.destroyed || loss.deadLettered > accepted.deadLettered) return true;
  const { queues: named } = accepted;
  return named !== undefined && (loss.queues?.some((queue) => !named.includes(queue)) ?? true);
}
