import t from 'tap';

import { readConfig } from '@lockstep/config';

import { Reloader } from '../../src/instance/reload.ts';
import type { ReloadOptions } from '../../src/instance/reload.ts';

t.test('a link stays closed at a node that lacks its secret', async (t) => {
  const directory = t.testdir({ 'lockstep.yaml': 'secrets: { lyon: its-passcode }' });
  const ignore = (): void => {};
  let opened: readonly { readonly name: string }[] = [];
  const reloader = new Reloader([]);
  reloader.begin({
    settings: await readConfig(`${directory}/lockstep.yaml`, {}, {}, false),
    clientTransports: { security: { reload: ignore } },
    destinations: { reload: ignore },
    links: { renew: ignore },
    node: { services: { links: { reload: (links: typeof opened) => (opened = links) } } },
    log: { info: ignore },
  } as unknown as ReloadOptions);
  const links = ['lyon', 'nice'].map((name, index) => ({
    name,
    uri: `tcp://127.0.0.1:${index + 1}`,
    login: 'paris',
    passcode: { secret: name },
  }));
  reloader.putInForce({ revision: 1, author: '', document: JSON.stringify({ links }) } as never);
  t.same(
    opened.map(({ name }) => name),
    ['lyon'],
  );
  t.match(reloader.gaps, [/the secret 'nice' is missing/]);
});
