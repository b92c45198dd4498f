import t from 'tap';

import { SendWindow } from '../../src/protocol/send-window.ts';

interface Line {
  readonly bytesPerSecond: number;
  /** The time between the arrival of a message and that of its confirmation. */
  readonly answerMs: (nowMs: number) => number;
}

interface Result {
  /** The part of the line's capacity that was used. */
  readonly load: number;
  /** The longest time that a message of the second half has waited for the line. */
  readonly waitMs: number;
}

const durationMs = 300_000;

/** Sends an endless backlog, whose messages have these sizes in turn. */
function sendBacklog(window: SendWindow, { bytesPerSecond, answerMs }: Line, sizes: readonly number[]): Result {
  const answers: { readonly number: number; readonly atMs: number }[] = [];
  let number = 0;
  let freeMs = 0;
  let busyMs = 0;
  let waitMs = 0;
  for (let nowMs = 0; nowMs < durationMs;) {
    while (window.isOpen) {
      const bytes = sizes[number % sizes.length]!;
      window.reserve(bytes, nowMs);
      window.noteSent(++number, bytes);
      if (nowMs > durationMs / 2) waitMs = Math.max(waitMs, freeMs - nowMs);
      const sendingMs = (bytes * 1000) / bytesPerSecond;
      busyMs += sendingMs;
      freeMs = Math.max(freeMs, nowMs) + sendingMs;
      answers.push({ number, atMs: freeMs + answerMs(freeMs) });
    }
    const answer = answers.shift()!;
    nowMs = Math.max(nowMs, answer.atMs);
    window.confirm(answer.number, nowMs);
    window.checkInvariants();
  }
  return { load: busyMs / freeMs, waitMs };
}

const slowLine: Line = { bytesPerSecond: 6000, answerMs: () => 100 };

for (const sizes of [[300], [4000], [4000, 50, 50]])
  t.test(`a backlog of messages of ${sizes.join(', ')} bytes waits in its queue, and not in a slow line`, (t) => {
    const { load, waitMs } = sendBacklog(new SendWindow(), slowLine, sizes);
    t.ok(waitMs < 3000, `a message waits for ${waitMs} ms`);
    t.ok(load > 0.95, `the load is ${load}`);
    t.end();
  });

/** Fills the window with messages of 1 KiB, and returns their number. They are confirmed after 10 ms. */
function sendBurst(window: SendWindow, nowMs: number): number {
  let count = 0;
  for (; window.isOpen; count++) {
    window.reserve(1024, nowMs);
    window.noteSent(count + 1, 1024);
  }
  window.confirm(count, nowMs + 10);
  return count;
}

t.test('each connection begins with 16 KiB, and keeps 64 KiB through a pause once it has carried them', (t) => {
  const window = new SendWindow();
  t.equal(sendBurst(window, 0), 16);
  for (const nowMs of [10, 20]) sendBurst(window, nowMs);
  window.reserve(100, 60_000);
  window.noteSent(1, 100);
  window.confirm(1, 60_010);
  t.equal(sendBurst(window, 70_000), 64);
  window.clear();
  t.equal(sendBurst(window, 80_000), 16);
  t.end();
});

t.test('a line that becomes slow gets a smaller window', (t) => {
  const window = new SendWindow();
  for (const nowMs of [-3000, -2990, -2980]) sendBurst(window, nowMs);
  const { waitMs } = sendBacklog(window, slowLine, [4000]);
  t.ok(waitMs < 4000, `a message waits for ${waitMs} ms`);
  t.end();
});

t.test('a fixed minimum stays on a slow line', (t) => {
  t.ok(sendBacklog(new SendWindow(64 * 1024), slowLine, [4000]).waitMs > 10_000);
  t.end();
});

const delays: Readonly<Record<string, Line['answerMs']>> = {
  'a satellite': () => 700,
  'a backlog in the other direction': (nowMs) => (nowMs > 20_000 ? 10_000 : 100),
  'a receiver that pauses': (nowMs) => (nowMs % 30_000 < 2000 ? 2000 : 100),
};

for (const [cause, answerMs] of Object.entries(delays))
  t.test(`a slow line stays in use although ${cause} delays the confirmations`, (t) => {
    for (const sizes of [[300], [4000], [20_000, 50]]) {
      const line = { ...slowLine, answerMs };
      const { load } = sendBacklog(new SendWindow(), line, sizes);
      const fixed = sendBacklog(new SendWindow(64 * 1024), line, sizes);
      t.ok(load > 0.9 * fixed.load, `messages of ${sizes[0]} bytes: ${load}, and ${fixed.load} with a fixed minimum`);
    }
    t.end();
  });
