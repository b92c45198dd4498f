import t from 'tap';

import { SendQueues } from '../src/runner/send-queues.ts';

t.test('a client reads if its queue has shrunk between two readings', async (t) => {
  const readings = [
    { slow: 900, frozen: 900 },
    { slow: 800, frozen: 900 },
    { slow: 800, frozen: 900 },
  ];
  let nowMs = 0;
  const readSendQueues = async (): Promise<Map<string, number>> => new Map(Object.entries(readings.shift()!));
  const queues = new SendQueues({ monotonicMs: () => nowMs }, { readSendQueues });
  const readersAt = async (ms: number): Promise<string[]> => {
    nowMs = ms;
    queues.isShrinking('slow');
    await Promise.resolve();
    return ['slow', 'frozen'].filter((client) => queues.isShrinking(client));
  };
  t.same([await readersAt(0), await readersAt(1000), readings.length], [[], [], 2]);
  t.same([await readersAt(5000), await readersAt(10_000)], [['slow'], []]);
});
