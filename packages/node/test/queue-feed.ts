import type { QueueCounters, QueueFeed } from '@lockstep/core';

export type NamedCounters = QueueCounters & { readonly name: string };

/** Returns a feed that reports the differences between the results of `list`. */
export function feedOf(list: () => readonly NamedCounters[]): QueueFeed {
  let before = new Map<string, string>();
  return {
    isOpen: () => true,
    read() {
      const now = new Map(list().map((queue) => [queue.name, queue]));
      const names = [...new Set([...before.keys(), ...now.keys()])];
      const changed = names.filter((name) => before.get(name) !== JSON.stringify(now.get(name)));
      before = new Map(Array.from(now, ([name, queue]) => [name, JSON.stringify(queue)]));
      return changed.map((name) => [name, now.get(name)]);
    },
  };
}
