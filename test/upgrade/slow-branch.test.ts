import t from 'tap';

import { bodiesOf, numbered, send } from '../federation/outage-steps.ts';
import { startSlowBranch } from '../federation/slow-branch.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const older = { build: await buildReleased('0.7.0') };
const sent = numbered('a', 30);

t.test('a slow branch behind a hub of 0.7.0 holds up only itself', async (t) => {
  const started = await startSlowBranch((one) => t.teardown(async () => one.stop(!t.passing())), { hub: older });
  const { network, alerts, speedUp } = started;
  await send(network.port('nice'), '/topic/alerts', sent);
  await until('the alerts', () => bodiesOf(alerts.hub).length >= 30 && bodiesOf(alerts.metz).length >= 30);
  t.same([alerts.hub, alerts.metz, alerts.lyon].map(bodiesOf), [sent, sent, []]);
  await speedUp();
  await until('the alerts at Lyon', () => bodiesOf(alerts.lyon).length >= 30);
  t.same(bodiesOf(alerts.lyon), sent);
});

t.test('the refused messages of a branch of 0.7.0 arrive in order', async (t) => {
  const launches = { nice: older, lyon: older };
  const started = await startSlowBranch((one) => t.teardown(async () => one.stop(!t.passing())), launches);
  const { network, alerts, speedUp } = started;
  await send(network.port('nice'), '/topic/alerts', sent);
  await until('the refusal', async () => (await network.depth('nice', '/forward/lyon')) >= 30);
  await speedUp();
  await until('the alerts', () => Object.values(alerts).every((one) => bodiesOf(one).length >= 30));
  t.same(Object.values(alerts).map(bodiesOf), [sent, sent, sent]);
});
