import { fc } from '@lockstep/testkit';
import t from 'tap';
import { DeliveredIds } from '../../src/session/deliveries/delivered-ids.ts';

t.test('DeliveredIds is exact for a few positions, in any order', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 60 }), { maxLength: 80 }), (positions) => {
      const delivered = new DeliveredIds();
      for (const position of positions) delivered.addPosition(position);
      for (let position = 1; position <= 61; position++) {
        t.equal(delivered.has(String(position)), positions.includes(position));
      }
    }),
    { numRuns: 100 },
  );
});

t.test('DeliveredIds never denies a delivered position, and is exact for the first ones', async () => {
  const delivered = new DeliveredIds();
  const last = 100_000;
  for (let position = 2; position <= last; position += 2) delivered.addPosition(position);
  let denied = 0;
  for (let position = 2; position <= last; position += 2) if (!delivered.has(String(position))) denied++;
  t.equal(denied, 0);
  for (let position = 1; position < 1000; position += 2) {
    if (delivered.has(String(position))) t.fail(`${position} was not delivered`);
  }
  t.notOk(delivered.has(String(last + 1)));
  t.notOk(delivered.has('1'));
});

t.test('DeliveredIds keeps only a few runs of the copies that it has got', async () => {
  const delivered = new DeliveredIds();
  for (let number = 2; number <= 2000; number += 2) {
    delivered.addCopy(number);
    delivered.addVolatile(`v7-${number}`);
  }
  const gaps = Array.from({ length: 1000 }, (_, i) => 2 * i + 1);
  t.equal(gaps.filter((number) => !delivered.has(String(number))).length, 16);
  t.equal(gaps.filter((number) => !delivered.has(`v7-${number}`)).length, 16);
  t.ok(gaps.every((number) => delivered.has(String(number + 1)) && delivered.has(`v7-${number + 1}`)));
});

t.test('DeliveredIds recognizes messages without a position by mastership and number', async () => {
  const delivered = new DeliveredIds();
  delivered.addVolatile('v7-1');
  delivered.addVolatile('v7-2');
  delivered.addVolatile('v9-5');
  t.ok(delivered.has('v7-2'));
  t.notOk(delivered.has('v7-3'));
  t.notOk(delivered.has('v9-1'));
  t.notOk(delivered.has('v8-1'));
  t.notOk(delivered.has('2'));
  for (let opening = 10; opening < 40; opening++) delivered.addVolatile(`v${opening}-1`);
  t.ok(delivered.has('v7-1'), 'all ids of an old mastership count as delivered');
  t.ok(delivered.has('v39-1'));
});
