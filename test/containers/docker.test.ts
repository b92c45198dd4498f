/** Follows the guide to containers with a real Docker. */
import t from 'tap';

import { printed, printedBlock } from '../harness/manual.ts';
import { until } from '../harness/until.ts';
import { Engine } from './engine.ts';
import { Load } from './load.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const engine = new Engine(t);
t.before(() => engine.startDocker());

const nodeIn = (network: string): string =>
  `docker run --rm -i --no-healthcheck --network ${network} --entrypoint node lockstep`;

/** Returns the header `failover` that a client on the host gets at this port; null while no node answers there. */
async function failoverAt(port: number): Promise<string | null> {
  const script = `
    exec 3<> /dev/tcp/127.0.0.1/${port}
    printf 'CONNECT\\naccept-version:1.2\\nlogin:ann\\npasscode:PASSWORD\\n\\n\\0' >&3
    read -r -d '' frame <&3
    echo "$frame"`;
  return /^failover:(.*)$/m.exec(await engine.run(script).catch(() => ''))?.[1] ?? null;
}

/** Offers version 12 of OpenWire at this port, and returns the mark in the answer; null while no node answers there. */
async function openWireMarkAt(port: number): Promise<string | null> {
  const script = `
    exec 3<> /dev/tcp/127.0.0.1/${port}
    printf '\\0\\0\\0\\x0e\\x01ActiveMQ\\0\\0\\0\\x0c\\0' >&3
    head -c 13 <&3 | tail -c 8`;
  return (await engine.run(script).catch(() => '')) || null;
}

t.test('a container without users exits, and names the setting for them', async (t) => {
  await t.rejects(engine.run('docker run --rm lockstep'), /name users \(in `users` or LOCKSTEP_USERS\)/);
});

t.test('one node keeps its messages through a kill', async (t) => {
  const { name } = engine;
  const command = printed('start/containers', 'docker run --read-only').replace('-v lockstep:', `-v ${name}:`);
  engine.atEnd(`docker rm --force ${name}; docker volume rm ${name}`);
  await engine.run(command.replace('docker run', `docker run --detach --name ${name}`));
  const host = (await engine.run('hostname')).trim();
  t.equal(await until('a node', () => failoverAt(61_613)), `failover:(tcp://${host}:61613)`);
  t.equal(await engine.run(`docker exec ${name} id -u`), '1000\n');

  const load = new Load(engine, nodeIn('host'), 'failover:(tcp://127.0.0.1:61613)', 'single');
  await load.progress();
  await engine.run(`docker kill ${name}; docker wait ${name}; docker start ${name}`);
  await load.progress();
  await load.stop();
  t.strictSame(await load.drain(), load.confirmed);
  t.equal(await engine.run(`docker stop ${name} > /dev/null; docker wait ${name}`), '0\n', 'SIGTERM reaches the node');
});

t.test('three nodes keep serving clients on the host and in the network of Compose', async (t) => {
  const run = (script: string): Promise<string> => engine.run(`cd deploy/container\n${script}`);
  engine.atEnd('cd deploy/container; docker compose down --volumes');
  const withJms = 'echo COMPOSE_FILE=compose.yaml:compose.openwire.yaml >> .env\ndocker compose up';
  await run(printedBlock('start/containers', 'docker compose up').replace('docker compose up', withJms));
  for (const port of [61_616, 61_626, 61_636])
    t.equal(await until(`OpenWire at ${port}`, () => openWireMarkAt(port)), 'ActiveMQ');
  const fromHost = printed('start/containers', 'failover 127.0.0.1');
  await until('the addresses of all nodes', async () => (await failoverAt(61_613))?.split(',').length === 3);
  t.equal(await failoverAt(61_613), fromHost);

  // Each client knows only node a, and learns the others from it.
  const loads = [
    new Load(engine, nodeIn('host'), 'failover:(tcp://127.0.0.1:61613)', 'host'),
    new Load(engine, nodeIn(`${engine.name}_default`), 'failover:(tcp://a:61613)', 'network'),
  ];
  const progress = (): Promise<unknown> => Promise.all(loads.map((load) => load.progress()));
  await progress();
  await run('docker compose kill a');
  await t.resolves(progress(), 'both clients survive the loss of their node');

  await run(`docker compose rm --force a; docker volume rm ${engine.name}_data-a; docker compose up --wait`);
  await progress();
  await until('the vote of a', async () => {
    const members = await run(
      'docker compose exec -T b env LOCKSTEP_LOGIN=ann LOCKSTEP_PASSCODE=PASSWORD lockstep members --json',
    );
    return !members.includes('learner');
  });
  await run('docker compose kill b');
  await t.resolves(progress(), 'the node that has lost its volume is part of the majority again');
  await Promise.all(loads.map((load) => load.stop()));
  for (const load of loads) t.strictSame(await load.drain(), load.confirmed);
});
