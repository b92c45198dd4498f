import { expect, test, vi } from 'vitest';

import { useEverything } from './use-everything.js';

test('with fake timers that are installed before the package is loaded', async () => {
  vi.useFakeTimers({ now: 0 });
  await useEverything(await import('lockstep'), await import('lockstep/client'));
  expect(vi.getTimerCount()).toBe(0);
});
