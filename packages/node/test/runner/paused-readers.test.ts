import type { SessionEndpoint } from '@lockstep/core';
import t from 'tap';

import { PausedReaders } from '../../src/runner/paused-readers.ts';

t.test(
  'a full queue is checked once in a turn, however many producers wait for it, and they resume in order',
  async (t) => {
    let [room, checks] = [0, 0];
    const resumed: number[] = [];
    const isFull = (): boolean => {
      checks++;
      return room === 0;
    };
    const readers = new PausedReaders({ isAccepting: () => true, isFull });
    for (let i = 0; i < 1000; i++) {
      const resume = (): void => {
        room--;
        resumed.push(i);
      };
      readers.waitForQueue({ resume } as SessionEndpoint, '/queue/full');
    }
    readers.flush();
    t.equal(checks, 1);
    room = 3;
    readers.flush();
    t.same(resumed, [0, 1, 2]);
  },
);
