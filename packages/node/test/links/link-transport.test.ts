/** How the connections of many links share the turns of the event loop. */
import { TurnQueue } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';
import { FakeConnection } from '@lockstep/testkit';
import t from 'tap';

import { demandStepsPerTurn, heartBeatMs, openLinkConnection } from '../../src/links/link-transport.ts';

function announcement(routes: number): string {
  const brokers = [{ broker: 'a', ways: [], unset: Array.from({ length: routes }, (_, i) => `/topic/user.${i}`) }];
  return `SEND\ndestination:/link\n\n${JSON.stringify({ type: 'demand', advert: { whole: false, brokers } })}\0`;
}

class Hub {
  /** The link of each message, and `LINK lost` for each end of a connection. */
  readonly events: string[] = [];
  /** Why the connections have ended. */
  readonly reasons: string[] = [];
  #nowMs = 0;
  #timers: { readonly dueMs: number; readonly callback: () => void }[] = [];
  readonly #atTurnEnd: (() => void)[] = [];
  readonly #atNextTurn: (() => void)[] = [];
  readonly #clock: Clock = {
    wallMs: () => this.#nowMs,
    monotonicMs: () => this.#nowMs,
    setTimer: (delayMs, callback) => {
      const timer = { dueMs: this.#nowMs + delayMs, callback };
      this.#timers.push(timer);
      return { cancel: () => void (this.#timers = this.#timers.filter((one) => one !== timer)) };
    },
    atTurnEnd: (callback) => void this.#atTurnEnd.push(callback),
    atNextTurn: (callback) => void this.#atNextTurn.push(callback),
  };
  readonly #ports = { clock: this.#clock, demandTurns: new TurnQueue(this.#clock, demandStepsPerTurn) };

  /** Adds a link whose broker sends these frames at once. */
  accept(link: string, frames: string): FakeConnection {
    const connection = new FakeConnection();
    openLinkConnection(connection, false, this.#ports, {
      message: () => void this.events.push(link),
      lost: (_end, reason) => {
        this.events.push(`${link} lost`);
        this.reasons.push(reason);
      },
    });
    connection.receive(Buffer.from(frames));
    return connection;
  }

  /** Runs turns that each take that long, and returns their events. */
  run(turns: number, turnMs = 0): readonly string[] {
    for (let i = 0; i < turns; i++) {
      this.#nowMs += turnMs;
      const due = this.#timers.filter(({ dueMs }) => dueMs <= this.#nowMs);
      this.#timers = this.#timers.filter((timer) => !due.includes(timer));
      for (const { callback } of due) callback();
      for (const callback of this.#atNextTurn.splice(0)) callback();
      for (const callback of this.#atTurnEnd.splice(0)) callback();
    }
    return this.events.splice(0);
  }
}

t.test('each turn reads one large announcement, one link after the other, and small ones do not wait', async (t) => {
  const hub = new Hub();
  for (const link of ['lyon', 'nice']) hub.accept(link, announcement(5000).repeat(3));
  hub.accept('metz', announcement(10));
  t.same(hub.run(0), ['metz']);
  t.same(hub.run(1), ['lyon']);
  t.same(hub.run(5), ['lyon', 'lyon', 'nice', 'nice', 'nice']);
});

t.test('a link that goes on announcing lets the others have their turn', async (t) => {
  const hub = new Hub();
  hub.accept('lyon', announcement(600).repeat(50));
  hub.accept('nice', announcement(600));
  t.equal(hub.run(51).indexOf('nice'), 20);
});

t.test('a link is not given up for its silence while it waits', async (t) => {
  const hub = new Hub();
  for (const link of ['lyon', 'nice']) hub.accept(link, announcement(600).repeat(20));
  const events = hub.run(41, heartBeatMs / 5);
  t.equal(events.filter((event) => event === 'nice').length, 20);
  t.notOk(events.includes('nice lost'));
  t.ok(hub.run(15, heartBeatMs / 5).includes('nice lost'), 'afterwards its silence counts again');
});

t.test('links that break together end in one turn each', async (t) => {
  const hub = new Hub();
  for (const connection of ['lyon', 'nice', 'metz'].map((link) => hub.accept(link, ''))) connection.break();
  t.same([hub.run(0), hub.run(1), hub.run(1)], [['lyon lost'], ['metz lost'], ['nice lost']]);
});

t.test('a link that breaks does not wait for the announcements of other links', async (t) => {
  const hub = new Hub();
  const lyon = hub.accept('lyon', '');
  for (const link of ['nice', 'metz']) hub.accept(link, announcement(600).repeat(3));
  hub.run(1);
  lyon.break();
  t.same(hub.run(1), ['lyon lost']);
});

t.test('an ERROR behind an announcement that waits still gives the reason for the end', async (t) => {
  const hub = new Hub();
  hub.accept('lyon', `${announcement(600).repeat(2)}ERROR\nmessage:no room\n\n\0`).break();
  t.same(hub.reasons, ['the remote broker says: no room']);
});
