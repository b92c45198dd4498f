/** Chapters in which something is lost. Each lost disk turns up later, so the load must get every confirmed message. */
import { printed } from '../../harness/manual.ts';
import type { Chapter } from './load.ts';
import { prepareNode } from './set-up.ts';
import { adminOf, firstSite, hostOf, secondSite } from './team.ts';
import type { Team } from './team.ts';

const data = '/var/lib/lockstep';
const someImported = /^[1-9]\d* messages? imported/m;

async function backUp(team: Team): Promise<void> {
  await team.run('rm -f broker.jsonl');
  await team.run(printed('operate/backup', 'lockstep backup broker.jsonl'));
}

/** Takes the data out of stopped nodes. The office has it as /mnt/ID. */
async function takeDisks(team: Team, nodes: readonly string[]): Promise<void> {
  for (const id of nodes) {
    await team.on(id, `mv ${data} disk`);
    await team.run(`rm -rf /mnt/${id}; mv disk /mnt/${id}`);
  }
}

export const purge: Chapter = async (t, team) => {
  await team.send('/queue/orders', ['one', 'two']);
  await backUp(team);
  await team.run(printed('operate/queue-admin', 'lockstep purge'));
  await team.send('/queue/orders', ['later']);
  const undo = printed('operate/backup', 'lockstep restore --only');
  t.match(await team.run(undo), /^2 messages/m);
  t.match(await team.run(undo), /^0 messages/m);
  t.same(await team.receive('/queue/orders', 3), ['later', 'one', 'two']);
};

/** All nodes are lost. */
export const restore: Chapter = async (t, team, load) => {
  await backUp(team);
  await load.progress();
  await team.service('crash', firstSite);
  await takeDisks(team, firstSite);
  t.match(await team.on('b', printed('operate/backup', 'lockstep restore --config')), 'node b of broker shop');
  load.excuseMessageInFlight();
  await team.service('start', firstSite);
  await team.settled();
  await load.progress();

  const compare = printed('operate/lost-nodes', 'lockstep restore /mnt/a broker.jsonl');
  t.match(await team.run(compare), /^[1-9]\d* messages? would be imported/m);
  t.match(await team.run(`${compare} --yes`), someImported);
};

/** Two nodes are lost, and the third one lags. */
export const majority: Chapter = async (t, team, load) => {
  await backUp(team);
  await team.service('stop', ['c']);
  await load.progress();
  await team.service('crash', ['a', 'b']);
  await takeDisks(team, ['a', 'b']);
  t.match(await team.on('c', printed('operate/lost-nodes', 'lockstep restore /var/lib/lockstep --yes')), 'is restored');
  load.excuseMessageInFlight();
  await team.service('start', ['c']);
  await load.progress();
  await team.service('start', ['a', 'b']);
  await team.settled();
  const add = `${printed('operate/lost-nodes', 'lockstep restore /mnt/a broker.jsonl')} --yes`;
  t.match(await team.run(add), someImported);
  t.match(await team.run(add), /^0 messages imported/m);
};

async function addStandbys(team: Team, nodes: readonly string[], voters: readonly string[]): Promise<void> {
  await team.service('start', nodes);
  for (const id of nodes) {
    const add = printed('operate/standby', 'lockstep members add d= --standby').replace(
      /d=[^:]+/,
      `${id}=${hostOf(id)}`,
    );
    await team.run(`LOCKSTEP_ADMIN_URL=${adminOf(voters[0]!)} ${add}`);
  }
  await team.settled(voters, nodes);
}

/** The first site is lost while the second one lags. It returns, and serves again. */
export const standby: Chapter = async (t, team, load) => {
  for (const id of secondSite) await prepareNode(team, id);
  await addStandbys(team, secondSite, firstSite);
  await team.service('stop', secondSite);
  await load.progress();
  await team.service('crash', firstSite);
  await team.service('start', secondSite);

  const takeOver = printed('operate/takeover', 'lockstep takeover --admin');
  await team.watch(takeOver, /would take over[^]*members: d, e and f/);
  load.excuseMessageInFlight();
  t.match(await team.run(`${takeOver} --yes`), 'has taken over');
  await team.settled(secondSite);
  await load.progress();

  for (const id of firstSite) await team.on(id, `cp -a ${data} data-${id}`);
  const compare = printed('operate/site-return', 'lockstep restore data-a');
  t.match(await team.run(compare), 'would be imported from the logs of a, b and c');
  t.match(await team.run(`${compare} --yes`), someImported);
  await addStandbys(team, firstSite, secondSite);
  for (const id of firstSite) await team.on(id, `rm -r ${data}/replaced-*`);

  const switchBack = team
    .fillIn(printed('operate/standby', 'lockstep takeover --planned'))
    .replace(hostOf('d'), hostOf('a'));
  t.match(await team.run(switchBack), 'the sites have exchanged their roles');
  await team.settled(firstSite, secondSite);
  for (const id of secondSite) await team.run(`${printed('operate/takeover', 'lockstep members remove')} ${id}`);
  await team.settled();
  await team.service('stop', secondSite);
  await takeDisks(team, secondSite);
};

/** Changes one byte of a message in each file that has it. */
async function corrupt(team: Team, machine: string): Promise<void> {
  await team.on(machine, `LC_ALL=C sed -i s/fragile/frAgile/ $(grep -rl fragile ${data})`);
}

/** A member repairs itself. A single node needs `repair`, and its messages then move to the team's broker. */
export const damage: Chapter = async (t, team, load) => {
  const verify = printed('operate/repair', 'lockstep verify DATA').replace('DATA', data);
  await team.send('/queue/parcels', ['fragile']);
  await load.progress();
  await team.settled();
  await team.service('stop', ['c']);
  await team.on('c', verify);
  await corrupt(team, 'c');
  await t.rejects(team.on('c', verify), /damaged/);
  await team.service('start', ['c']);
  await team.settled();
  t.equal(await team.run(`lockstep receive ssl://${hostOf('c')}:61612 /queue/parcels`), 'fragile\n');

  await team.install('lyon');
  await team.on('lyon', `echo 'data: ${data}' > /etc/lockstep/lockstep.yaml`);
  await team.service('start', ['lyon']);
  await team.watch('curl -s http://127.0.0.1:8161/readyz', /"ready":true/, 'lyon');
  for (const body of ['before', 'fragile', 'after'])
    await team.on('lyon', `lockstep send tcp://127.0.0.1:61613 /queue/parcels ${body}`);
  await team.service('stop', ['lyon']);
  await corrupt(team, 'lyon');
  await t.rejects(team.on('lyon', printed('operate/repair', 'lockstep repair /var/lib')), /is lost[^]*was not changed/);
  await team.on('lyon', printed('operate/repair', 'lockstep repair --yes'));
  await team.on('lyon', verify);
  await team.on('lyon', printed('operate/export', 'lockstep export messages.jsonl'));
  t.match(await team.on('lyon', printed('operate/export', 'lockstep import lockstep-new')), /^2 messages/m);
  await team.run(printed('operate/export', 'lockstep import messages.jsonl --admin'));
  t.same(await team.receive('/queue/parcels', 2), ['before', 'after']);
  await team.on('lyon', `rm -r ${data}`);
};
