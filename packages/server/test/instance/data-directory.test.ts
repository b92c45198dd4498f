import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

import t from 'tap';

import { claimDataDirectory, readDataOwner } from '../../src/instance/data-directory.ts';

t.test('a system that cannot sync directories can use a data directory', async (t) => {
  const { open } = fs.promises;
  fs.promises.open = async (...args) => {
    const handle = await open(...args);
    const error = Object.assign(new Error('EPERM'), { code: 'EPERM' });
    if ((await handle.stat()).isDirectory()) handle.sync = () => Promise.reject(error);
    return handle;
  };
  syncBuiltinESMExports();
  t.teardown(() => {
    fs.promises.open = open;
    syncBuiltinESMExports();
  });
  const directory = t.testdir({});
  const lock = await claimDataDirectory(directory, { broker: 'b', node: 'a' });
  await lock.release();
  t.match(readDataOwner(directory), { broker: 'b', node: 'a' });
});
