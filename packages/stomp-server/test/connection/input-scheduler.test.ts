import t from 'tap';

import { InputScheduler } from '@lockstep/kernel';

/** Turns of an event loop that begin when the test says so. */
class Loop {
  readonly turns: InputScheduler = new InputScheduler({ atNextTurn: (callback) => void this.#next.push(callback) });
  #next: (() => void)[] = [];

  /** Runs one turn. Returns false if no callback was scheduled for it. */
  turn(): boolean {
    const callbacks = this.#next;
    this.#next = [];
    for (const callback of callbacks) callback();
    return callbacks.length > 0;
  }
}

t.test('connections that end at the same time are closed over several turns, in order', async (t) => {
  const loop = new Loop();
  const gone: number[] = [];
  for (let i = 0; i < 9500; i++) loop.turns.runClose(() => gone.push(i));
  const counts = [gone.length];
  for (let before = gone.length; loop.turn(); before = gone.length) counts.push(gone.length - before);
  t.ok(Math.max(...counts) <= 64, `at most ${Math.max(...counts)} in a turn`);
  t.same(
    gone,
    Array.from({ length: 9500 }, (_, i) => i),
  );
});

t.test('clients that send continuously get equal shares of the turns', async (t) => {
  const loop = new Loop();
  const taken = [0, 0, 0, 0];
  const pull = (client: number): void => {
    do {
      taken[client]!++;
      loop.turns.frames.spend();
    } while (!loop.turns.frames.isSpent);
    loop.turns.frames.runLater(() => pull(client));
  };
  for (const client of taken.keys()) pull(client);
  let before = taken.reduce((sum, frames) => sum + frames);
  for (let turn = 0; turn < 100; turn++) {
    loop.turn();
    const now = taken.reduce((sum, frames) => sum + frames);
    t.ok(now - before <= 2048);
    before = now;
  }
  t.ok(Math.max(...taken) - Math.min(...taken) <= 2048, taken.join(' '));
});

t.test('frames do not wait for connections that close, and an idle scheduler requests no turns', async (t) => {
  const loop = new Loop();
  const seen: string[] = [];
  loop.turns.runClose(() => seen.push('alone'));
  t.same(seen, ['alone'], 'an idle scheduler closes a connection at once');
  t.notOk(loop.turn());
  for (let i = 0; i < 1000; i++) loop.turns.runClose(() => {});
  loop.turns.frames.runLater(() => seen.push('frames'));
  loop.turn();
  t.same(seen, ['alone', 'frames']);
});
