import { memorySteps } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import { createRefusalCheck } from '../alarms/limit-alarms.ts';
import type { AlarmCheck } from '../alarms/types.ts';
import { formatByteCount } from '../explain/wording.ts';
import type { MemoryPressure } from './memory-pressure.ts';

const namedUsersMax = 3;

/** Raises `memory-low` while producers wait for memory, and for a minute afterwards. */
export function createMemoryCheck(clock: Clock, memory: MemoryPressure, stateBytes: () => number): AlarmCheck {
  return createRefusalCheck(
    clock,
    () => memory.slowedChecks,
    () => {
      const isRefusing = memory.share >= memorySteps.refusing;
      const effect = isRefusing
        ? 'producers wait, and new connections and subscriptions are refused'
        : `producers ${memory.waitReason === null ? 'had to wait in the last minute' : 'wait'}`;
      const users = [`messages and queues ${formatByteCount(stateBytes())}`, ...describeUsers(memory)];
      return {
        code: 'memory-low',
        severity: isRefusing ? 'critical' : 'warning',
        about: null,
        reason: `this node is short of memory, so ${effect}; the largest users are ${users.join(', ')}`,
        remedy: 'let consumers catch up, close or move the largest clients, or give the node more memory',
      };
    },
  );
}

/** The connections of a login count together, and so do the anonymous ones of a machine. */
function describeUsers(memory: MemoryPressure): readonly string[] {
  const sums = new Map<string, { connections: number; bytes: number }>();
  for (const { outbox, bytes } of memory.listUsers()) {
    const { user, client } = outbox.endpoint;
    const name = user === null ? `from ${client.replace(/:\d+$/, '')}` : `of user ${JSON.stringify(user)}`;
    const sum = sums.get(name) ?? { connections: 0, bytes: 0 };
    sums.set(name, { connections: sum.connections + 1, bytes: sum.bytes + bytes });
  }
  return [...sums]
    .sort(([, one], [, other]) => other.bytes - one.bytes)
    .slice(0, namedUsersMax)
    .map(([name, { connections, bytes }]) => {
      const count = connections === 1 ? '1 connection' : `${connections} connections`;
      return `${count} ${name} ${formatByteCount(Math.round(bytes))}`;
    });
}
