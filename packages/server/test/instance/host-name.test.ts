import { hostname } from 'node:os';

import t from 'tap';

import { loadConfig } from '@lockstep/config';

import { hostNameOf } from '../../src/instance/open-admin.ts';

function nameAmong(members: string): string {
  const flags = { node: 'b', members, 'secret-file': 'secret' };
  const resolvePath = (_directory: string, path: string): string => path;
  const none = {
    exists: () => false,
    file: null,
    environment: {},
    anonymous: false,
    workingDirectory: '/',
    memoryBytes: 1e9,
  };
  return hostNameOf(loadConfig({ ...none, flags, resolvePath }));
}

t.test('clients are told the host name of a node from the list of members', async (t) => {
  t.equal(nameAmong('a=one.example:1,b=two.example:1'), 'two.example');
  t.equal(nameAmong('a=10.0.0.1:1,b=10.0.0.2:1'), hostname(), 'an IP address is not a name');
  t.equal(nameAmong('a=localhost:1,b=localhost:2'), hostname(), 'localhost is not a name for other machines');
});
