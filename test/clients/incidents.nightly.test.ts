import { fileURLToPath } from 'node:url';

import t from 'tap';

import { mayMount, ProcessCluster } from '../harness/process-cluster.ts';
import { startPrometheus } from '../harness/prometheus.ts';
import type { Alert } from '../harness/prometheus.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { scenes } from '../simulation/alarms/scenes.ts';
import { applySettings, findAlarm, findMissingReasons, listAlarms } from '../simulation/alarms/site.ts';
import type { Incident, Scene, Site, Staged } from '../simulation/alarms/site.ts';
import { operator, passcode, userEntry } from '../simulation/laws/run.ts';

const rules = fileURLToPath(new URL('../../deploy/prometheus/lockstep-alerts.yml', import.meta.url));
/** The slowest rule waits five minutes. */
const firingMsMax = 800_000;

interface RealSite extends Site {
  readonly cluster: ProcessCluster;
}

async function startSite(broker: string, scene: Omit<Scene, 'name' | 'stage'>): Promise<RealSite> {
  const { nodes, file, hasSmallHeap, diskBytes } = scene;
  const cluster = await ProcessCluster.start({
    nodes,
    config: JSON.stringify({ ...file, users: [userEntry(operator)], secrets: { link: passcode } }),
    flags: ['--broker', broker],
    login: `${operator}:${passcode}`,
    ...(hasSmallHeap && { launch: { nodeOptions: ['--max-old-space-size=128'] } }),
    ...(diskBytes !== undefined && { dataBytes: diskBytes }),
  });
  t.teardown(() => cluster.stop(!t.passing()));
  await cluster.settled();
  const at = (node: number): ProcessCluster['nodes'][number] => cluster.nodes[node]!;
  return {
    cluster,
    uri: cluster.uriOf(at(0)),
    async open(node) {
      const client = await RawClient.open(at(node).stompPort);
      t.teardown(() => client.drop());
      const stopReading = (): void => void client.socket.pause();
      return { frames: client.frames, say: (frames) => client.say(frames), stopReading, drop: () => client.drop() };
    },
    async ask(node, route, _user, body) {
      const [method, path] = route.split(' ') as [string, string];
      const response = await cluster.ask(at(node), path, { method, ...(body && { body }) });
      if (!response.ok) throw new Error(`${route}: ${await response.text()}`);
      return response.json();
    },
    master: async () => cluster.nodes.indexOf(await cluster.master()),
    until: async (what, isDone) => {
      await until(what, isDone);
    },
    freeze: (node) => cluster.signal(at(node), 'SIGSTOP'),
    kill: (node) => cluster.kill(at(node)),
  };
}

/** Returns a function that lists the alerts of the shipped rules. */
async function watchSites(sites: readonly (readonly [string, RealSite])[]): Promise<() => Promise<readonly Alert[]>> {
  const jobs = sites.map(([name, { cluster }]) => ({
    job_name: `lockstep-${name}`,
    basic_auth: { username: operator, password: passcode },
    static_configs: [{ targets: cluster.nodes.map(({ adminPort }) => `127.0.0.1:${adminPort}`) }],
  }));
  const global = { scrape_interval: '15s', evaluation_interval: '5s' };
  const prometheus = await startPrometheus(t.testdir(), { global, rule_files: [rules], scrape_configs: jobs });
  t.teardown(() => prometheus.stop());
  return () => prometheus.alerts();
}

/** An alarm about a destination must reach Prometheus with its name. */
function isFiring(alerts: readonly Alert[], scene: string, { subject, alarm, about = subject }: Incident): boolean {
  const destination = about?.startsWith('/') === true ? about : undefined;
  return alerts.some(
    ({ state, labels }) =>
      state === 'firing' &&
      labels['job'] === `lockstep-${scene}` &&
      labels['code'] === alarm &&
      labels['destination'] === destination,
  );
}

const played = await Promise.all(
  scenes
    .filter(({ diskBytes }) => diskBytes === undefined || mayMount())
    .map(async (scene) => {
      const site = await startSite('near', scene);
      const other = scene.other === undefined ? site : await startSite('far', { nodes: 1 });
      await applySettings(scene, site, other);
      return { name: scene.name, site, other, scene };
    }),
);
const listAlerts = await watchSites(played.map(({ name, site }) => [name, site]));

t.test('the shipped rules fire for each reason that lasts, and for no healthy destination', async (t) => {
  const stage = async (one: (typeof played)[number]): Promise<typeof one & Staged> => ({
    ...one,
    ...(await one.scene.stage(one.site, one.other)),
  });
  // The clients of the first scene must begin to work as soon as they have their messages.
  const running = [...(await Promise.all(played.slice(1).map(stage))), await stage(played[0]!)];
  const named = new Set<string | undefined>();
  let [number, missing]: [number, readonly string[]] = [0, []];
  const haveAllFired = async (): Promise<boolean> => {
    for (const { tick } of running) await tick?.(number);
    if (number++ % 20 !== 0) return false;
    const alerts = await listAlerts();
    for (const { labels } of alerts) named.add(labels['destination']);
    missing = running.flatMap(({ name, incidents }) =>
      incidents
        .filter((one) => !isFiring(alerts, name, one))
        .map(({ alarm, subject }) => `${name}: ${alarm} for ${subject}`),
    );
    return missing.length === 0;
  };
  await t.resolves(until('all alerts', haveAllFired, firingMsMax));
  t.same(missing, []);
  t.same(
    running.flatMap(({ quiet = [] }) => quiet).filter((name) => named.has(name)),
    [],
    'no alert was even pending for a healthy destination',
  );
  for (const { name, site, node, incidents } of running.toReversed()) {
    const alarms = await listAlarms(site, node);
    for (const incident of incidents) {
      t.same(await findMissingReasons(site, node, incident), [], `${name}: explain gives ${incident.reasons.join()}`);
      t.ok(findAlarm(alarms, incident), `${name}: the alarm ${incident.alarm} names the cause`);
    }
  }
});
