import { reasonAlarms, reasonCodes } from '@lockstep/node';
import type { ReasonCode } from '@lockstep/node';
import t from 'tap';

import { faultScenes, scenes } from './scenes.ts';
import { SimulatedSite } from './simulated-site.ts';
import { findAlarm, findMissingReasons, listAlarms } from './site.ts';

const tickMs = 500;
/** `alarmAfter`, and the time until the checks have noticed. */
const dueMs = 100_000;

/** The reasons that no scene can hold for a minute, and why. */
const unstaged: Readonly<Partial<Record<ReasonCode, string>>> = {
  'master-silent': 'it turns into no-master with the next election',
  'node-waits': 'the master rarely hears a node that does not hear it; that node raises the alarm as without a master',
  outpaced: 'it turns into windows-full at once; packages/node/test/alarms has the lasting one',
  unreadable: 'other nodes have the record; packages/node/test/alarms has the lasting one',
  'node-behind': 'it needs a snapshot that never arrives; packages/node/test/alarms has the lasting one',
};

const staged = new Set<ReasonCode>();

for (const scene of [...scenes, ...faultScenes]) {
  t.test(`${scene.name}: each lasting reason raises its alarm`, async (t) => {
    const [site, other] = await SimulatedSite.start(scene);
    const { node, incidents, quiet = [], tick } = await scene.stage(site, other);
    const ever = new Set<string | null>();
    for (let number = 0; number * tickMs < dueMs; number++) {
      await tick?.(number);
      await site.pass(tickMs);
      for (const { services } of site.broker.nodes) for (const { about } of services.alarms.local) ever.add(about);
    }
    const alarms = await listAlarms(site, node);
    for (const incident of incidents) {
      const { subject, reasons, alarm } = incident;
      t.same(await findMissingReasons(site, node, incident), [], `explain ${subject} gives ${reasons.join()}`);
      const found = alarms.map(({ code, about, reason }) => `${code} ${about}: ${reason}`).join('\n');
      t.ok(findAlarm(alarms, incident), `and the alarm is ${alarm}`, { found });
      for (const reason of reasons) if (reasonAlarms[reason].includes(alarm)) staged.add(reason);
    }
    const abouts = alarms.flatMap(({ about, code }) =>
      about?.startsWith('/') && code !== 'link-refused' ? [about] : [],
    );
    t.same(abouts, [...new Set(abouts)], 'a destination has one alarm');
    t.same(
      quiet.filter((name) => ever.has(name)),
      [],
      'healthy destinations never have an alarm',
    );
  });
}

t.test('each reason with an alarm has an incident', async (t) => {
  const alarming = reasonCodes.filter((code) => typeof reasonAlarms[code] !== 'string');
  t.same(alarming.filter((code) => !staged.has(code)).sort(), Object.keys(unstaged).sort());
});
