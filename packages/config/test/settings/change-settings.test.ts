import t from 'tap';

import { readConfig } from '../../src/index.ts';
import { changeSettings } from '../../src/settings/change-settings.ts';

t.test('the groups of an issuer count as administrators only if they are not restricted', async (t) => {
  const local = await readConfig(`${t.testdir({ 'lockstep.yaml': 'node: a' })}/lockstep.yaml`, {}, {}, false);
  // The member refuses each change with the text `passed`, which shows that the change has passed the check of
  // administrators.
  const settings = {
    readForChange: async () => ({ revision: 0, changes: '', document: '{}' }),
    check: async () => ({
      items: [{ node: 'a', problems: ['passed'], localKeys: [], hasLocalLogins: false, prevailingUsers: [] }],
      missing: [],
    }),
  };
  const change = (admin: string, except: readonly string[]): Promise<unknown> =>
    changeSettings({ services: { settings } } as never, { local: () => local } as never, {
      edit: () => ({
        oidc: { issuer: 'https://login.example.com', audience: 'lockstep' },
        permissions: [{ match: '>', admin: [admin] }],
        restricted: { groups: ['*'], except },
      }),
      author: null,
      dryRun: true,
      allowOpen: true,
      kind: 'document',
    });
  await t.rejects(change('ops', []), /nobody could administer/);
  await t.rejects(change('ops', ['orders']), /nobody could administer/);
  await t.rejects(change('ops', ['ops']), /passed/);
  await t.rejects(change('*', ['ops']), /passed/);
});
