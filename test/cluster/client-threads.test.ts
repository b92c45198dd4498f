import t from 'tap';

import { ProcessCluster, RawClient, until } from '../harness/index.ts';

/** Ends the client threads of a node on SIGUSR2. */
const endsThreads = `data:text/javascript,process.on('worker',(w)=>process.once('SIGUSR2',()=>w.terminate()))`;

t.test('after its client threads have failed, a node raises an alarm and delivers their messages again', async (t) => {
  const launch = { nodeOptions: ['--import', endsThreads] };
  const cluster = await ProcessCluster.start({ nodes: 1, flags: ['--client-threads', '2'], launch });
  t.teardown(() => cluster.stop());
  const node = await cluster.master();
  const subscribe = 'SUBSCRIBE\nid:0\ndestination:/queue/a\nack:client-individual\n\n\0';
  const first = await RawClient.connected(node.stompPort);
  first.say(`${subscribe}SEND\ndestination:/queue/a\n\nkept\0`);
  await first.frame('MESSAGE');
  node.process!.kill('SIGUSR2');
  await first.end();
  t.equal(first.count('ERROR'), 0, 'the connection ends as after a failure of the network');
  await until('the alarm', async () =>
    (await (await cluster.ask(node, '/api/v1/alarms')).text()).includes('client-thread'),
  );
  const second = await until('the listener', () => RawClient.connected(node.stompPort).catch(() => null));
  second.say(subscribe);
  t.equal((await second.frame('MESSAGE')).headers['redelivered'], 'true');
  const child = node.process;
  await cluster.kill(node, 'SIGTERM');
  t.equal(child!.exitCode, 0);
});
