import { signal } from '@preact/signals';
import type { ReadonlySignal } from '@preact/signals';

import type { MembersAnswer } from '@lockstep/admin/types';

import { ask } from './api/ask.ts';
import { seesBroker } from './console-session.ts';

const known = signal<ReadonlyMap<string, string>>(new Map());

/**
 * The addresses of the nodes' consoles. The page offers them when its own node stops answering, so it must learn them
 * beforehand.
 */
export const consoleUrls: ReadonlySignal<ReadonlyMap<string, string>> = known;

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '[::1]' || host.startsWith('127.');
}

/** A loopback address leads to the node only from a browser on its machine. */
function isReachable(url: string): boolean {
  if (!/^https?:/.test(url) || !URL.canParse(url)) return false;
  return isLoopback(location.hostname) || !isLoopback(new URL(url).hostname);
}

/** Asks for the addresses. A node that is down keeps the one that it had. */
export async function learnConsoleUrls(): Promise<void> {
  if (!seesBroker()) return;
  const answer = await ask<MembersAnswer>('GET', 'api/v1/members').catch(() => null);
  const urls = new Map(known.peek());
  for (const { id, consoleUrl = '' } of answer?.value.members ?? [])
    if (isReachable(consoleUrl)) urls.set(id, consoleUrl);
  known.value = urls;
}
