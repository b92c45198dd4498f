import t from 'tap';

import { BehaviourContext, observe } from './behaviour.ts';
import { behaviours } from './behaviours/index.ts';
import { readOutcomes } from './outcomes.ts';
import { observeAll } from './run.ts';
import { startLockstep } from './servers/lockstep.ts';
import { comparedHosts, virtualHostCases } from './virtual-host-cases.ts';

/** It has every character that means something in a destination. */
const oddHost = '/a.*.>,b@c_2e é';
const everything = ['/queue/>', '/topic/>', '/topic/ActiveMQ.Advisory.>', '/queue/Consumer.spy.VirtualTopic.>'];

t.test('virtual hosts', async (t) => {
  const server = await startLockstep([oddHost, ...comparedHosts]);
  t.teardown(server.stop);

  await t.test('all behaviours are the same inside a host, and no other host sees anything', async (t) => {
    const written = readOutcomes().Lockstep;
    const context = new BehaviourContext(server);
    const spies = [await context.client('1.2', { host: 'lab' }), await context.client('1.2', { host: '/' })];
    for (const spy of spies) for (const destination of everything) await spy.subscribe(destination);
    const seen = async (): Promise<readonly string[]> => {
      await server.passMarker!();
      for (const spy of spies) await spy.ask('UNSUBSCRIBE', { id: 'none' });
      const messages = spies.flatMap(({ raw }) => raw.frames.splice(0).filter(({ command }) => command === 'MESSAGE'));
      return messages.map(({ headers }) => headers['destination']!);
    };
    t.ok(
      (await seen()).some((one) => one.includes('Advisory.Consumer')),
      'the spies get the advisories of their own hosts',
    );
    // Leaves out the behaviours whose CONNECT names another host.
    const inside = behaviours.filter(({ id }) => !id.includes('host'));
    const outcomes = await observeAll(inside, server, written, () => undefined);
    for (const { id } of inside) t.equal(outcomes.get(id), written.get(id), id);
    // Refused logins and a busy machine concern the broker, whose advisories go to the default host.
    t.same(
      (await seen()).filter((one) => !/Advisory\.(?:Audit|Alarm)$/.test(one)),
      [],
    );
    context.end();
  });

  await t.test('hosts are selected and separated as in RabbitMQ', async (t) => {
    for (const one of virtualHostCases)
      t.equal(await observe({ ...one, description: '' }, server), one.outcome, one.id);
  });
});
