import t from 'tap';

import { until } from '../harness/until.ts';
import { bodiesOf, numbered, run, send } from './outage-steps.ts';
import { startSlowBranch } from './slow-branch.ts';

t.test('a slow branch holds up only itself, and explain names it', async (t) => {
  const { network, alerts, speedUp } = await startSlowBranch((one) => t.teardown(async () => one.stop(!t.passing())));
  const sent = numbered('a', 30);
  await send(network.port('nice'), '/topic/alerts', sent);
  await until('the alerts', () => bodiesOf(alerts.hub).length >= 30 && bodiesOf(alerts.metz).length >= 30);
  t.same([alerts.hub, alerts.metz, alerts.lyon].map(bodiesOf), [sent, sent, []]);
  const refusal = 'broker hub refuses messages of /topic/alerts for broker lyon';
  for (const subject of ['/forward/lyon', '/topic/alerts'])
    await until(`the reason for ${subject}`, async () =>
      (await run(network, 'nice', 'explain', subject)).includes(refusal),
    );

  await speedUp();
  await until('the alerts at Lyon', () => bodiesOf(alerts.lyon).length >= 30);
  t.same(bodiesOf(alerts.lyon), sent);
});
