import { signal } from '@preact/signals';
import type { ReadonlySignal } from '@preact/signals';

import type { FiguresEvent } from '@lockstep/admin/types';

import { lateMs, nothing } from './polled-resource.ts';
import type { ResourceState } from './polled-resource.ts';
import { withHost } from '../virtual-host.ts';

const toldFigures = signal<ResourceState<FiguresEvent>>(nothing);
let lateTimer: number | undefined;

/** Figures of the whole broker, every second. */
export const figures: ReadonlySignal<ResourceState<FiguresEvent>> = toldFigures;

/** Returns undefined if the current figures of the node are unknown. */
export function figuresOf(node: string): FiguresEvent['nodes'][number] | undefined {
  const { value, isLate } = figures.value;
  return isLate ? undefined : value?.nodes.find((one) => one.node === node);
}

function expectFigures(): void {
  clearTimeout(lateTimer);
  lateTimer = setTimeout(() => (toldFigures.value = { ...toldFigures.value, isLate: true }), lateMs);
}

const againMs = 1000;

/**
 * Subscribes to events while the page is visible. `onChange`: called when a role, a connection between nodes or the
 * alarms have changed.
 *
 * All tabs of a browser share six connections to a node, and each stream occupies one. If hidden tabs kept theirs, no
 * request would get through once six tabs are open.
 */
export function subscribeToEvents(onChange: () => void): void {
  let source: EventSource | null = null;
  const update = (): void => {
    if (document.visibilityState === 'visible') {
      source ??= openStream(onChange, reopen);
    } else {
      source?.close();
      source = null;
    }
  };
  const reopen = (failed: EventSource): void => {
    if (source !== failed) return;
    source = null;
    update();
  };
  document.addEventListener('visibilitychange', update);
  update();
  expectFigures();
}

/** The browser reconnects by itself, except after an HTTP error: then `onFailed` is called. */
function openStream(onChange: () => void, onFailed: (source: EventSource) => void): EventSource {
  const source = new EventSource(withHost('api/v1/events'));
  source.addEventListener('error', () => {
    // The browser has given up after an HTTP error, such as the 503 of a node that is still starting.
    if (source.readyState === EventSource.CLOSED) setTimeout(() => onFailed(source), againMs);
  });
  source.addEventListener('figures', ({ data }: MessageEvent<string>) => {
    const value = JSON.parse(data) as FiguresEvent;
    toldFigures.value = { ...nothing, value, missing: value.missing, atMs: Date.now() };
    expectFigures();
  });
  for (const event of ['nodes', 'alarms']) source.addEventListener(event, onChange);
  return source;
}
