import { memorySteps } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import { createRefusalCheck } from '../alarms/limit-alarms.ts';
import type { AlarmCheck, AlarmCondition } from '../alarms/types.ts';
import { formatByteCount } from '../explain/wording.ts';
import type { MemoryPressure } from './memory-pressure.ts';

const namedUsersMax = 3;

/** Raises `memory-low` while clients wait for memory, are refused or are closed for it, and for a minute afterwards. */
export function createMemoryCheck(clock: Clock, memory: MemoryPressure, stateBytes: () => number): AlarmCheck {
  const condition = (effect: string, remedy: string): AlarmCondition => {
    const users = [`messages and queues ${formatByteCount(stateBytes())}`, ...describeUsers(memory)];
    return {
      code: 'memory-low',
      severity: memory.share >= memorySteps.refusing ? 'critical' : 'warning',
      about: null,
      reason: `this node is short of memory, so ${effect}; the largest users are ${users.join(', ')}`,
      remedy: `${remedy}, or give the node more memory (limits.processBytes)`,
    };
  };
  const checkSteps = createRefusalCheck(
    clock,
    () => memory.shortChecks,
    () =>
      condition(
        describeStep(memory),
        'let consumers catch up, close or move the largest clients, let a running backup end (it needs a second index)',
      ),
  );
  const checkPool = createRefusalCheck(
    clock,
    () => memory.poolClosings,
    () => condition('it has closed clients whose unread output filled its pool', 'lower the prefetch-count of workers'),
  );
  return () => [...checkSteps(), ...checkPool()].slice(0, 1);
}

function describeStep({ share, waitReason, refusesConsumers }: MemoryPressure): string {
  if (share >= memorySteps.refusing) return 'producers wait, and new connections and subscriptions are refused';
  if (refusesConsumers) return `${waitReason === null ? '' : 'producers wait, and '}new subscriptions are refused`;
  return waitReason === null ? 'clients had to wait or were refused in the last minute' : 'producers wait';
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
