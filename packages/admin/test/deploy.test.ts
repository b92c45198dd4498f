import { readFileSync } from 'node:fs';
import { createHistogram } from 'node:perf_hooks';

import t from 'tap';
import { parse } from 'yaml';

import { adminServer } from '../src/admin-server.ts';
import { DurationCounts } from '@lockstep/node';
import { FakeNode } from './fake-node.ts';

const read = (path: string): string => readFileSync(new URL(`../../../deploy/${path}`, import.meta.url), 'utf8');

interface Rules {
  readonly groups: readonly { readonly rules: readonly { readonly alert: string; readonly expr: string }[] }[];
}

interface Dashboard {
  readonly panels: readonly { readonly title: string; readonly targets: readonly { readonly expr: string }[] }[];
}

t.test('alert rules and dashboard panels use only existing metrics', async (t) => {
  const times = {
    sync: new DurationCounts(),
    eventLoop: Object.assign(new DurationCounts(), { recent: createHistogram() }),
  };
  const server = adminServer({ subject: () => new FakeNode(), page: new Map(), times });
  const { body } = await server.inject('/metrics');
  const known = new Set([...body.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name!));
  const rules = (parse(read('prometheus/lockstep-alerts.yml')) as Rules).groups.flatMap((group) => group.rules);
  const { panels } = JSON.parse(read('grafana/lockstep.json')) as Dashboard;
  const expressions = [
    ...rules.map(({ alert, expr }) => [alert, expr] as const),
    ...panels.flatMap(({ title, targets }) => targets.map(({ expr }) => [title, expr] as const)),
  ];
  for (const [where, expr] of expressions) {
    for (const [name] of expr.matchAll(/\b(?:lockstep|nodejs|process)_\w+/g)) {
      t.ok(known.has(name.replace(/_(?:sum|bucket)$/, '')), `${where}: ${name}`);
    }
  }
});
