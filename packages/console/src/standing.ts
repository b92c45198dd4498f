import { computed, effect, signal } from '@preact/signals';
import type { ReadonlySignal } from '@preact/signals';

import type { Alarm, NodeStatus } from '@lockstep/admin/types';
import { defaultHost } from '@lockstep/kernel';

import { subscribeToEvents } from './api/events.ts';
import { PolledResource } from './api/polled-resource.ts';
import { seesBroker } from './console-session.ts';
import { learnConsoleUrls } from './other-consoles.ts';
import { currentHost } from './virtual-host.ts';

/** A node answers about itself at once, unless it hangs or the network is down. */
const statusMsMax = 5000;
export const statusFeed: PolledResource<NodeStatus> = new PolledResource<NodeStatus>(
  'api/v1/status',
  1000,
  statusMsMax,
);

export const brokerStatus: ReadonlySignal<NodeStatus | null> = computed(() => statusFeed.known.value.value);

/**
 * The virtual host in which the plain names of the alarms are. A user who sees the broker gets the alarms of all nodes
 * and hosts, whichever host is selected.
 */
export function hostOfAlarms(): string {
  return seesBroker() ? defaultHost : currentHost;
}

/**
 * The alarms. An event of the node triggers a refresh when they change. They are polled as well, because no event tells
 * that a node has stopped answering.
 */
export const alarmsFeed: ReadonlySignal<PolledResource<readonly Alarm[]>> = computed(() =>
  seesBroker() ? brokerAlarms : hostAlarms,
);
const brokerAlarms = new PolledResource<readonly Alarm[]>('api/v1/alarms', 5000);
const hostAlarms = new PolledResource<readonly Alarm[]>(`api/v1/alarms?host=${encodeURIComponent(currentHost)}`, 5000);

/** Why this node can't report the state of the broker. */
export interface ConnectionProblem {
  /** `silent`: the node that the page came from does not answer. `starting`: it still reads its data. */
  readonly kind: 'silent' | 'starting' | 'no-master';
  readonly sinceMs: number;
}

const found = signal<ConnectionProblem | null>(null);
export const connectionProblem: ReadonlySignal<ConnectionProblem | null> = found;

/** Only the master knows consumers. Without one, the lists of the API count none. */
export const knowsConsumers: ReadonlySignal<boolean> = computed(() => found.value?.kind !== 'no-master');

/** HTTP status of a node that does not know its own state yet. */
const startingStatus = 503;

function kindNow(): ConnectionProblem['kind'] | null {
  const { error, value } = statusFeed.known.value;
  if (error?.status === 0) return 'silent';
  if (error?.status === startingStatus) return 'starting';
  return value !== null && (value.master === null || value.waiting !== undefined) ? 'no-master' : null;
}

/** Returns when the problem began, which can be before the page was opened. */
function startOf(kind: ConnectionProblem['kind']): number {
  const { value, atMs } = statusFeed.known.peek();
  if (kind === 'no-master') return atMs - (value?.waiting?.forMs ?? 0);
  return kind === 'silent' && atMs > 0 ? atMs : Date.now();
}

/** Watches the broker, for as long as the page is open. */
export function watchBroker(): void {
  statusFeed.watch();
  effect(() => alarmsFeed.value.watch());
  void learnConsoleUrls();
  subscribeToEvents(() => {
    for (const feed of [statusFeed, alarmsFeed.value]) void feed.refresh();
    void learnConsoleUrls();
  });
  effect(() => {
    const kind = kindNow();
    const before = found.peek();
    if (kind !== (before?.kind ?? null)) found.value = kind === null ? null : { kind, sinceMs: startOf(kind) };
  });
}
