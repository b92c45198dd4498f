import t from 'tap';

import type { SettingsRevision } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

import { SettingsService } from '../../src/admin/settings-service.ts';
import type { SettingsServicePorts } from '../../src/admin/settings-service.ts';
import { noSettings } from '../../src/settings/applied-settings.ts';
import { RequestNetwork, voters } from '../requests/request-network.ts';
import { exceedsLoss, lossOf } from '../../src/admin/settings-loss.ts';

const ofQueue = { key: 'maxMessages', present: 9, destroyed: 5, deadLettered: 0, isConditional: false } as const;
const forecast = {
  losses: [{ ...ofQueue, queue: '/queue/a' }],
  count: 1,
  destroyed: 5,
  deadLettered: 0,
  isEstimate: false,
};

t.test('a loss is exceeded by more messages, and by those of another queue', async (t) => {
  const seen = lossOf(forecast);
  t.notOk(exceedsLoss(seen, seen));
  t.notOk(exceedsLoss({ destroyed: 0, deadLettered: 0, queues: [] }, seen));
  t.ok(exceedsLoss({ ...seen, destroyed: 6 }, seen));
  t.ok(exceedsLoss({ ...seen, deadLettered: 1 }, seen));
  t.ok(exceedsLoss({ ...seen, queues: ['/queue/b'] }, seen));
});

t.test('a preview that does not list all queues limits only the numbers', async (t) => {
  const seen = lossOf({ ...forecast, count: 30 });
  t.notOk(exceedsLoss({ destroyed: 5, deadLettered: 0, queues: ['/queue/b'] }, seen));
  t.ok(exceedsLoss(seen, lossOf(forecast)));
});

t.test('the master refuses a revision whose loss has grown since the asking node checked it', async (t) => {
  const node = 'a' as NodeId;
  const revisions = [noSettings];
  const queueAdmin = { closeHosts: () => () => {}, addSettings: (added: SettingsRevision) => revisions.push(added) };
  const requests = new RequestNetwork().join(node, () => voters('a'));
  const service = new SettingsService({
    requests,
    applied: {
      isKnown: true,
      revisions,
      get current() {
        return revisions.at(-1);
      },
    },
    broker: { master: { queueAdmin } },
    isMaster: () => true,
    work: { proposeAndWait: async (work: (admin: object) => unknown) => Number(work(queueAdmin) ?? 0) },
    forecastLosses: async () => forecast,
  } as unknown as SettingsServicePorts);
  const add = async (destroyed: number): Promise<boolean | undefined> =>
    (await requests.addSettings.ask({ ...noSettings, revision: 1, acceptedLoss: { destroyed, deadLettered: 0 } }))
      .reply;
  t.same([await add(4), service.localRevisions.length], [false, 1]);
  t.same([await add(5), service.localRevisions.length], [true, 2]);
});
