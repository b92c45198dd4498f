import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import { storedFormats } from '@lockstep/core';
import t from 'tap';

t.test('a check of stored formats does not keep its input alive', async (t) => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  for (const check of ['unknownInCommand', 'unknownInSnapshot'] as const) {
    const checkNewInput = (): WeakRef<Uint8Array> => {
      const input = Uint8Array.of(2, 77);
      storedFormats[check](input);
      return new WeakRef(input);
    };
    const reference = checkNewInput();
    await new Promise((resolve) => setImmediate(resolve));
    collectGarbage();
    t.equal(reference.deref(), undefined);
  }
});
