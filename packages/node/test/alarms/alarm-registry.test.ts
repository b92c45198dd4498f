import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { AlarmRegistry } from '../../src/alarms/alarm-registry.ts';
import type { AlarmCondition } from '../../src/alarms/types.ts';

t.test('an alarm that lasts is logged once when it starts and once when it ends', async (t) => {
  const world = new SimWorld(1);
  const pass = (ms: number): Promise<boolean> => world.simulation.runUntil(world.simulation.nowMs + ms);
  const logged: string[] = [];
  const advisories: string[] = [];
  const note =
    (level: string) =>
    (message: string): void =>
      void logged.push(`${level} ${message}`);
  const { clock } = world.host('a').start();
  const log = { ...silentLogger, info: note('info'), warn: note('warn'), error: note('error') };
  const registry = new AlarmRegistry({
    node: 'a' as NodeId,
    clock,
    log,
    publishAdvisory: ({ details }) => advisories.push(`${details['event']} ${details['about']}`),
  });
  const link: AlarmCondition = {
    code: 'link-down',
    severity: 'warning',
    about: 'lyon',
    afterMs: 1000,
    reason: 'link lyon is down',
    remedy: 'start it',
  };
  const other = { ...link, about: 'nice', reason: 'link nice is down', severity: 'critical', afterMs: 0 } as const;

  const sinceMs = clock.wallMs();
  registry.update([link]);
  t.same([registry.alarms, logged], [[], []], 'the alarm waits for its delay');
  await pass(1000);
  registry.update([{ ...link, reason: 'link lyon is down (refused)' }, other]);
  t.same(logged.splice(0), ['warn link lyon is down (refused): start it', 'error link nice is down: start it']);
  t.match(registry.alarms, [{ code: 'link-down', about: 'lyon', node: 'a', sinceMs }, { about: 'nice' }]);
  t.notOk('afterMs' in registry.alarms[0]!);
  await pass(1000);
  registry.update([link, other]);
  t.same(logged, []);
  registry.update([link]);
  t.same(logged.splice(0), ['info resolved: link nice is down']);
  registry.update([]);
  registry.update([link]);
  t.same(
    [registry.alarms, logged],
    [[], ['info resolved: link lyon is down']],
    'the delay applies again to an alarm that returns',
  );
  t.same(advisories, ['started lyon', 'started nice', 'stopped nice', 'stopped lyon']);
});
