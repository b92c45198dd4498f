import t from 'tap';

import { GrantedCredit, LinkCredit } from '../../src/protocol/link-credit.ts';

const creditKey = '/queue/q';
const whole = 10;
/** The number of turns that a message needs to the other side, or into the log. */
const way = 5;

/** Sends endless messages over a link to a consumer that settles up to `settledInATurn` of them per turn. Returns the number of settled messages, and the longest backlog. */
function flow(settledInATurn: number, turns: number): { readonly settled: number; readonly waiting: number } {
  const [credit, granted] = [new LinkCredit(), new GrantedCredit()];
  const due = new Map<number, (() => void)[]>();
  const after = (turn: number, what: () => void): void => void due.getOrInsert(turn, []).push(what);
  let [coming, stored, settled, waiting] = [0, 0, 0, 0];
  for (let turn = 0; turn < turns; turn++) {
    for (const what of due.get(turn) ?? []) what();
    const held = Math.min(whole, stored - settled);
    waiting = Math.max(waiting, stored - settled - held);
    settled += Math.min(held, settledInATurn);
    const room = whole - Math.min(whole, stored - settled);
    const limit = granted.updateLimit({
      creditKey,
      freeCapacity: room,
      totalCapacity: whole,
      forwardable: 0,
      arriving: coming,
      queueRoom: Infinity,
    });
    if (limit !== null) after(turn + way, () => credit.grant(creditKey, limit));
    for (let left = credit.availableFor(creditKey); left > 0; left--) {
      credit.spend(creditKey);
      after(turn + way, () => {
        granted.countReceived(creditKey);
        coming++;
      });
      after(turn + 2 * way, () => {
        coming--;
        stored++;
      });
    }
  }
  return { settled, waiting };
}

t.test('a fast consumer behind a slow link gets more credit than its prefetch window', (t) => {
  const turns = 1000;
  const { settled } = flow(whole, turns);
  t.ok(
    settled > (turns * whole) / 2,
    `${settled} messages, and ${(turns * whole) / (3 * way)} with the prefetch window alone`,
  );
  t.end();
});

t.test('a consumer that settles nothing gets no more credit than its prefetch window', (t) => {
  t.same(flow(0, 1000), { settled: 0, waiting: 0 });
  t.end();
});

t.test('a consumer that is slower than the link stays busy, and its backlog stays short', (t) => {
  const { settled, waiting } = flow(1, 1000);
  t.ok(settled > 800, `${settled} messages, and ${(1000 * whole) / (3 * way)} with the prefetch window alone`);
  t.ok(waiting < 10 * whole, String(waiting));
  t.end();
});
