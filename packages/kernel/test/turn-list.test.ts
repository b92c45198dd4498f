import t from 'tap';
import { TurnList } from '../src/index.ts';

/** Does one unit of work in each turn. */
class Part {
  readonly #name: string;
  work = 0;
  onFlush = (): void => {};

  constructor(name: string) {
    this.#name = name;
  }

  get hasWork(): boolean {
    return this.work > 0;
  }

  flush(flushed: string[]): void {
    flushed.push(this.#name);
    this.work = Math.max(0, this.work - 1);
    this.onFlush();
  }
}

function bench(): { list: TurnList<string[]>; a: Part; b: Part; c: Part; turn: () => string } {
  const list = new TurnList<string[]>(true);
  const [a, b, c] = [new Part('a'), new Part('b'), new Part('c')];
  list.setOrder([a, b, c]);
  const turn = (): string => {
    const flushed: string[] = [];
    list.run(flushed);
    return flushed.join('');
  };
  return { list, a, b, c, turn };
}

t.test('a turn flushes the listed parts in their order, each until it has no work', async (t) => {
  const { list, a, c, turn } = bench();
  t.same([turn(), turn()], ['abc', '']);
  [c.work, a.work] = [2, 1];
  list.add(c);
  list.add(a);
  t.same([turn(), turn(), turn()], ['ac', 'c', '']);
});

t.test('a part that is added during a turn runs in it if it comes later, and otherwise in the next', async (t) => {
  const { list, a, b, c, turn } = bench();
  turn();
  b.onFlush = () => [a, c].forEach((part) => list.add(part));
  list.add(b);
  t.same([turn(), turn(), turn()], ['bc', 'a', '']);
});

t.test('a checked list fails if a part has work and has not added itself', async (t) => {
  const { list, b, turn } = bench();
  turn();
  b.work = 1;
  t.throws(turn, /Part has work but is not on the turn list/);
  t.throws(() => list.add(new Part('d')), /no place/);
});
