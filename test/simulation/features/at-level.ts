import type { History } from '../../history/history.ts';
import type { Feature, FeatureContext } from './feature.ts';

const levelCheckMs = 100;

/** Starts a feature once all members use the feature level that it needs. */
export class AtLevel implements Feature {
  #feature: Feature | null = null;
  #isClosed = false;

  constructor(context: FeatureContext, level: number, start: () => Feature) {
    const startAtLevel = (): void => {
      if (this.#isClosed) return;
      if (context.featureLevel() >= level) this.#feature = start();
      else context.clients.clock.setTimer(levelCheckMs, startAtLevel);
    };
    startAtLevel();
  }

  close(): void {
    this.#isClosed = true;
    this.#feature?.close();
  }

  get missing(): string | null {
    return this.#feature?.missing ?? null;
  }

  get errors(): readonly string[] {
    return this.#feature?.errors ?? [];
  }

  get histories(): readonly History[] {
    return this.#feature?.histories ?? [];
  }

  get seen(): Readonly<Record<string, number>> {
    return this.#feature?.seen ?? {};
  }
}
