/** Chapters in which the team works on healthy nodes. */
import type { MembersAnswer, NodeStatus } from '@lockstep/node';

import { printed, printedBlock } from '../../harness/manual.ts';
import { newestRelease } from '../../harness/released-build.ts';
import type { Chapter } from './load.ts';
import { copyCertificate, prepareNode } from './set-up.ts';
import { adminOf, firstSite } from './team.ts';

export const upgrade: Chapter = async (t, team, load) => {
  const list = printed('operate/upgrades', 'lockstep members');
  t.match(await team.run(list), newestRelease);
  await team.run(printed('operate/backup', 'lockstep backup broker.jsonl'));
  await team.run(`mv broker.jsonl before-upgrade.jsonl; cp ${team.tarball} lockstep-VERSION.tgz`);
  const version = (await team.run(printed('operate/troubleshooting', 'lockstep --version'))).trim();
  await team.on('a', printedBlock('operate/upgrades', 'LOCKSTEP_HOLD_FEATURE_LEVEL'));
  for (const id of firstSite) {
    await team.on(id, printed('operate/upgrades', 'npm install'));
    await team.on(id, printed('operate/upgrades', 'systemctl restart').replace('@b', `@${id}`));
    await team.settled();
    await team.watch(list, new RegExp(`^${id} .* ${version}$`, 'm'));
    await load.progress();
  }
  await team.watch('lockstep status', /feature level \d+ is held by node a;/);
  const { inUse, supported } = (await team.answers<NodeStatus>('a', '/api/v1/status', () => true)).featureLevel!;
  await team.on('a', 'rm /etc/systemd/system/lockstep@.service.d/hold.conf; systemctl restart lockstep@a');
  await team.settled();
  await team.answers<NodeStatus>(
    'b',
    '/api/v1/status',
    ({ featureLevel }) => featureLevel?.heldBy.length === 0 && featureLevel.inUse === supported,
  );
  // Not every version has a new level.
  if (inUse === supported) return;
  const [level = ''] = printedBlock('operate/upgrades', 'all members support').split(':');
  await team.watch(`grep -h '${level}' *.log`, /it is in use/);
};

export const maintenance: Chapter = async (t, team, load) => {
  const row = team.witness === 'c' ? /^c +witness .* yes/m : /^c +(?:master|slave) .* yes/m;
  t.match(await team.run(printed('operate/membership', 'lockstep members')), row);
  t.match(await team.run(printed('operate/membership', 'lockstep transfer')), 'node b is the master');
  await team.on('b', printed('operate/membership', 'systemctl stop'));
  await load.progress();
  await team.service('start', ['b']);
  await team.settled();

  await team.service('stop', ['a']);
  t.match(await team.on('a', printed('operate/running', 'lockstep check-config --node')), 'is valid');
  const foreground = await team.open('a');
  const ended = foreground.run(printed('operate/running', 'lockstep start --config'));
  await team.settled();
  t.match(await team.run(printed('operate/running', 'curl /readyz')), '"ready":true');
  foreground.type('\u0003');
  t.match(await ended, '"msg":"ready"');
  await team.service('start', ['a']);
  await team.settled();

  // The chapter `witness` repeats this one, and needs a value that is not in force yet.
  const keepAlive = team.witness === null ? '50s' : '45s';
  await team.on('b', `sed -i '/^keepAlive:/d' /etc/lockstep/lockstep.yaml`);
  await team.on('b', `echo 'keepAlive: ${keepAlive}' >> /etc/lockstep/lockstep.yaml`);
  await team.on('b', printed('operate/running', 'kill -HUP').replace('PID', '$(cat /opt/service/pid)'));
  await team.watch('grep keepAlive b.log', /keepAlive/);
  t.match(await team.run(printed('operate/running', 'curl /reload')), /"atNextStart":\["keepAlive/);

  // The disk of one node is lost.
  await team.service('crash', ['c']);
  await team.on('c', 'rm -r /var/lib/lockstep');
  await load.progress();
  await team.service('start', ['c']);
};

export const certificates: Chapter = async (t, team) => {
  const served =
    'openssl s_client -connect broker-a.example:61612 </dev/null 2>/dev/null | openssl x509 -noout -serial';
  const before = await team.run(served);
  await team.run(`cd certs; ${printed('start/production-cluster', 'certificate DNS:broker-a')}; cd ..`);
  await copyCertificate(team, 'a');
  const renewed = await team.run('openssl x509 -noout -serial -in certs/a/node.crt');
  t.not(renewed, before);
  await team.watch(served, new RegExp(renewed));
  // The members check a certificate only for a new connection, so one node restarts.
  await team.service('stop', ['a']);
  await team.service('start', ['a']);
};

export const members: Chapter = async (t, team, load) => {
  const remove = printed('operate/membership', 'lockstep members remove');
  await prepareNode(team, 'd');
  await team.service('start', ['d']);
  await team.run(`cd certs; ${printed('start/production-cluster', 'lockstep members add')}; cd ..`);
  await team.settled([...firstSite, 'd']);
  t.match(await team.run(`lockstep members --login ann --admin ${adminOf('d')}`), /^d /m, 'the new node has the users');

  await team.run(remove);
  await team.settled(['a', 'c', 'd']);
  await team.on('b', 'systemctl stop lockstep@b; rm -r /var/lib/lockstep; systemctl start lockstep@b');
  await load.progress();
  const addB = printed('operate/membership', 'lockstep members add b=').replace('NEW:PORT', 'broker-b.example:61619');
  await team.run(`${addB} --admin ${adminOf('a')}`);
  await team.settled([...firstSite, 'd']);
  await team.run(remove.replace(/b$/, 'd'));
  await team.settled();
  await team.on('d', 'systemctl stop lockstep@d; rm -r /var/lib/lockstep');

  // The same node once more, with the unchanged file of a member and with flags; then as a witness.
  const start = team.fillIn(printed('operate/membership', 'lockstep start --members'));
  const addWitness = printed('operate/witness', 'lockstep members add --witness');
  const ways = [
    { flags: '', add: printed('operate/membership', 'lockstep members add d=') },
    { flags: '--witness', add: addWitness.replace('w=HOST:PORT', 'd=broker-d.example:61619') },
  ];
  const foreground = await team.open('d');
  await foreground.run('cp a.yaml /etc/lockstep/lockstep.yaml; cd /etc/lockstep');
  for (const { flags, add } of ways) {
    const ended = foreground.run(`${start} ${flags}`);
    await team.run(add);
    await team.answers<MembersAnswer>('a', '/api/v1/members', (answer) =>
      answer.members.some(({ id, part }) => id === 'd' && ['voter', 'witness'].includes(part)),
    );
    await load.progress();
    await team.run(remove.replace(/b$/, 'd'));
    await team.settled();
    foreground.type('\u0003');
    await ended;
    await foreground.run('rm -r /srv/lockstep');
  }
};

/** Node c becomes a witness, and stays one in the chapters before `outage`. */
export const witness: Chapter = async (t, team, load) => {
  await team.run('lockstep members remove c');
  await team.settled(['a', 'b']);
  await team.service('stop', ['c']);
  await team.on(
    'c',
    `rm -r /var/lib/lockstep; sed -i 's/^cluster:.*/&\\n  witness: true/' /etc/lockstep/lockstep.yaml`,
  );
  await team.service('start', ['c']);
  const add = printed('operate/witness', 'lockstep members add --witness');
  await team.run(add.replace('w=HOST:PORT', 'c=broker-c.example:61619'));
  team.witness = 'c';
  await team.settled();
  await maintenance(t, team, load);
};

/** After `witness`: the slave is lost for long, the master goes on alone, and the broker gets three nodes again. */
export const outage: Chapter = async (t, team, load) => {
  await team.service('crash', ['a']);
  await load.progress();
  const remove = printed('operate/witness', 'lockstep members remove b w').replace(/b w$/, 'a c');
  t.match(await team.run(remove), 'only one copy of the messages remains');
  team.witness = null;
  await team.settled(['b']);
  await team.service('stop', ['c']);
  await load.progress();
  const voters = ['b'];
  for (const id of ['a', 'c']) {
    await team.on(id, `rm -r /var/lib/lockstep; sed -i '/witness: true/d' /etc/lockstep/lockstep.yaml`);
    await team.service('start', [id]);
    // Until node c has started, the master remembers it as a witness.
    await team.watch(`lockstep members add ${id}=broker-${id}.example:61619`, /is a member at/);
    voters.push(id);
    await team.settled(voters);
  }
};
