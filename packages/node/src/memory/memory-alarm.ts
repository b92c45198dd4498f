import { memorySteps } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import { createRefusalCheck } from '../alarms/limit-alarms.ts';
import type { AlarmCheck, AlarmCondition } from '../alarms/types.ts';
import { formatByteCount } from '../explain/wording.ts';
import type { MemoryPressure } from './memory-pressure.ts';

const namedUsersMax = 3;

const unknownRemedy = 'let a running backup end (it needs a second index), restart the node and report a bug';
const moreMemory = 'give the node more memory (limits.processBytes)';

/**
 * Raises `memory-low` while clients wait for memory, are refused or are closed for it, and for a minute afterwards. It
 * also reports memory in the kernel's sockets.
 */
export function createMemoryCheck(clock: Clock, memory: MemoryPressure, stateBytes: () => number): AlarmCheck {
  const condition = (effect: string, remedy: string): AlarmCondition => {
    const users = [`messages and queues ${formatByteCount(stateBytes())}`, ...describeUsers(memory)];
    const unknown = describeUnknown(memory, stateBytes());
    return {
      code: 'memory-low',
      severity: memory.share >= memorySteps.refusing ? 'critical' : 'warning',
      about: null,
      reason: `this node is short of memory, so ${effect}; the largest users are ${users.join(', ')}${unknown}`,
      remedy: `${unknown === '' ? remedy : unknownRemedy}, or ${moreMemory}`,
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
  return () => [...checkSteps(), ...checkPool(), ...checkSockets(memory)].slice(0, 1);
}

function checkSockets(memory: MemoryPressure): readonly AlarmCondition[] {
  const bytes = memory.findHighSocketBytes();
  if (bytes === 0) return [];
  const held = `the kernel holds ${formatByteCount(bytes)} in the sockets of its control group`;
  return [
    {
      code: 'memory-low',
      severity: 'warning',
      about: null,
      reason: `this node is short of memory, because ${held}; at the limit of a container, the kernel can kill the node`,
      remedy: `close subscribers that do not read, lower the maximum of net.ipv4.tcp_wmem, or ${moreMemory}`,
    },
  ];
}

function describeStep({ share, waitReason, refusesConsumers }: MemoryPressure): string {
  const refuses = refusesConsumers || share >= memorySteps.refusing;
  if (refuses)
    return `${waitReason === null ? '' : 'producers wait, and '}new connections and subscriptions are refused`;
  if (waitReason !== null) return 'producers wait';
  if (share >= memorySteps.slowing) return 'it limits its output to clients, and producers wait if its use grows';
  return 'clients had to wait or were refused in the last minute';
}

/**
 * Returns a remark for the alarm if most of the memory is taken by neither clients nor the state; otherwise an empty
 * text. Below the first of `memorySteps`, there is no remark, because such memory is only the program itself.
 */
function describeUnknown({ share, usedBytes, clientBytes }: MemoryPressure, stateBytes: number): string {
  const unknownBytes = Math.round(usedBytes - clientBytes - stateBytes);
  if (share < memorySteps.limitingHosts || unknownBytes <= usedBytes / 2) return '';
  return `; ${formatByteCount(unknownBytes)} of ${formatByteCount(Math.round(usedBytes))} have no known user`;
}

/**
 * Names the clients that take the most memory. The connections of one login count together, and so do the anonymous
 * connections from one machine.
 */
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
