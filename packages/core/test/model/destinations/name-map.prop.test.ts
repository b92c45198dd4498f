import { fc } from '@lockstep/testkit';
import t from 'tap';

import { DestinationPattern } from '../../../src/model/destinations/destination-pattern.ts';
import { NameMap } from '../../../src/model/destinations/name-map.ts';

function namesOf(...levels: string[]): fc.Arbitrary<string> {
  const parts = fc.array(fc.constantFrom(...levels), { minLength: 1, maxLength: 8, size: 'xsmall' });
  return fc.tuple(fc.constantFrom('/queue/', '/queue@shop/'), parts).map(([kind, all]) => kind + all.join('.'));
}

t.test('the candidates of a pattern exist, and include all names that it covers', async () => {
  const step = fc.tuple(fc.boolean(), namesOf('a', 'b'), fc.option(namesOf('a', 'b', '*', '>')), fc.boolean());
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const map = new NameMap<number>();
      return steps.every(([isSet, name, text, isAbandoned]) => {
        if (isSet) map.set(name, 1);
        else map.delete(name);
        if (text === null) return true;
        // A search may end while it builds the index.
        if (isAbandoned) return typeof map.candidates(text).next() === 'object';
        const found = [...map.candidates(text)].filter((one) => one !== null);
        const covered = [...map.keys()].filter((one) => DestinationPattern.parse(text)!.covers(one));
        return found.every((one) => map.has(one)) && covered.every((one) => found.includes(one));
      });
    }),
  );
});
