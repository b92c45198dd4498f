/** The steps of docs/start/production-cluster.md. */
import type { Test } from 'tap';
import { parseDocument } from 'yaml';

import { printed, printedBlock } from '../../harness/manual.ts';
import { patientSettings } from '../../harness/patient-settings.ts';
import { caFile, firstSite, hostOf } from './team.ts';
import type { Team } from './team.ts';

export async function copyCertificate(team: Team, id: string): Promise<void> {
  await team.on(id, `cp certs/${id}/* /etc/lockstep`);
  await team.on(id, printedBlock('start/production-cluster', 'chown lockstep'));
}

/** Saves the guide's file on a machine, with the node among its members, and with timeouts for a busy machine. */
async function configure(team: Team, id: string): Promise<void> {
  const file = parseDocument(printedBlock('start/production-cluster', 'broker: shop'));
  if (!firstSite.includes(id)) file.setIn(['cluster', 'members', id], `${hostOf(id)}:61619`);
  for (const [section, values] of Object.entries(patientSettings))
    for (const [key, value] of Object.entries(values)) file.setIn([section, key], value);
  team.save(`${id}.yaml`, file.toString());
  await team.on(id, `cp ${id}.yaml /etc/lockstep/lockstep.yaml`);
}

/** Prepares a further machine as "Add a fourth node" says. */
export async function prepareNode(team: Team, id: string): Promise<void> {
  await team.install(id);
  const certify = printed('start/production-cluster', 'certificate DNS:broker-d').replaceAll(/\bd\b/g, id);
  await team.run(`cd certs; ${certify}; cd ..`);
  await copyCertificate(team, id);
  await configure(team, id);
}

/** `tarball`: the version that the nodes begin with. */
export async function followProductionGuide(t: Test, team: Team, tarball: string): Promise<void> {
  await team.install('office');
  for (const id of firstSite) await team.install(id, tarball);
  await team.run(printedBlock('start/production-cluster', 'openssl req'));
  await team.run(`cp ca.crt ${caFile}; cd ..`);
  [team.hash] = /scrypt\$\S+/.exec(await team.run(printed('start/production-cluster', 'lockstep passwd')))!;
  for (const id of firstSite) {
    await copyCertificate(team, id);
    await configure(team, id);
    await team.on(id, printed('start/production-cluster', 'lockstep check-config').replace('--node a', `--node ${id}`));
  }

  const withoutSystemd = await team.open('a');
  const ended = withoutSystemd.run(printed('start/production-cluster', 'lockstep start'));
  const enable = printedBlock('start/production-cluster', 'systemctl enable');
  for (const id of ['b', 'c']) await team.on(id, enable.replaceAll('@a', `@${id}`));
  await team.settled();

  await team.run(printedBlock('start/production-cluster', 'lockstep status'));
  const [permit = '', ...others] = printedBlock('start/production-cluster', 'lockstep users add').split('\n');
  // A test types faster than a new cluster raises its feature level.
  await team.watch(permit, /in force/);
  await team.run(others.join('\n'));

  const ann = await team.open('office');
  const trial = team.fillIn(printedBlock('start/production-cluster', 'lockstep send'));
  t.match(await ann.run(trial), /^hello$/m, 'a message arrives over TLS');
  withoutSystemd.type('\u0003');
  await ended;
  t.match(await ann.run(trial), /^hello$/m, 'a message arrives while one machine is down');
  await team.on('a', enable);
  await team.settled();
}
