import { throws } from 'node:assert';
import t from 'tap';
import { BudgetShare, InputBudget } from '../src/input-budget.ts';

t.test('an input budget refuses reservations above its limit, and reuses released bytes', async (t) => {
  const budget = new InputBudget(100);
  t.ok(budget.reserve(60));
  t.notOk(budget.reserve(41), 'refused above the limit');
  t.equal(budget.used, 60, 'a refused reservation takes no bytes');
  t.ok(budget.reserve(40));
  budget.release(60);
  t.equal(budget.used, 40);
  t.ok(budget.reserve(60));
});

t.test('an input budget throws if more is released than was reserved', async () => {
  const budget = new InputBudget(100);
  budget.reserve(10);
  throws(() => budget.release(11));
});

t.test('each share of an input budget has its own size, and is released only once', async (t) => {
  const budget = new InputBudget(100);
  const [one, other] = [new BudgetShare(budget), new BudgetShare(budget)];
  t.ok(one.resize(70));
  t.ok(other.resize(30));
  t.notOk(other.resize(31));
  t.same([one.bytes, other.bytes, budget.used], [70, 30, 100], 'a refused resize changes nothing');
  t.ok(one.resize(10));
  t.ok(other.resize(90));
  one.release();
  one.release();
  t.equal(budget.used, 90);
  other.release();
  t.equal(budget.used, 0);
});

t.test('the refusal of an input budget names the used bytes and the setting for its limit', async (t) => {
  const budget = new InputBudget(100);
  budget.reserve(90);
  t.equal(
    budget.refusal,
    'this node holds 90 bytes of half-sent frames and open transactions, limits.halfSentBytes allows 100, and the rest is too little for this frame; try again',
  );
});
