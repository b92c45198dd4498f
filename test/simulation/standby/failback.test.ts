import { reconcile, recoverDisk, rejoinDisk } from '@lockstep/cli/offline';
import { decodeText } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { BrokerNode } from '@lockstep/node';
import t from 'tap';

import { Drill, durable, marked, numbered, sends, startLinked } from './drill.ts';
import type { Frame } from './drill.ts';
import { dataDirectory } from './operator.ts';
import type { SiteNode } from './two-sites.ts';

t.test('the confirmed messages come back, and not those of the longer log that was never confirmed', async (t) => {
  const drill = await Drill.open({ sizes: [3, 1], logSizes: { snapshotBytes: 1 << 20 } });
  const { sites, master } = drill;
  const { say, client } = await drill.connect(master);
  sites.cutLine();
  for (const { id } of sites.active) if (id !== master.id) sites.world.wires.cut(master.id, id);
  say(sends('/queue/q', numbered('unconfirmed', 100)));
  await sites.pass(100);
  const longest = master.node!.status().lastIndex;
  client.stop();
  sites.kill(master);
  await drill.say(...sends('/queue/q', numbered('m', 20)));
  t.ok(longest > sites.master!.status().lastIndex);
  const files = await drill.takeOver();
  const lastIndex = (): number => sites.master!.status().lastIndex;
  await sites.pass(300);
  const before = lastIndex();
  const preview = '20 messages would be imported from the logs of a, b and c\n  /queue/q: 20 messages\n';
  t.equal((await drill.reconcile(files, {})).text, `${preview}nothing was changed: to go on, add \`--yes\`\n`);
  t.equal(lastIndex(), before);
  t.match((await drill.reconcile(files)).text, /^20 messages imported/);
  const after = lastIndex();
  t.equal((await drill.reconcile(files)).text, '0 messages imported from the logs of a, b and c\n');
  for (const file of files) t.match((await drill.import(file)).text, /^0 messages imported into the broker\n/);
  t.equal(lastIndex(), after, 'a repetition writes nothing');
  t.same(await drill.take('/queue/q'), marked(numbered('m', 20)));
});

t.test('compacted messages of a later term come back, although the log has forgotten where it began', async (t) => {
  const drill = await Drill.open({ sizes: [3, 0] });
  const { sites, operator, master: stale } = drill;
  const { say, client } = await drill.connect(stale);
  for (const { id } of sites.active) if (id !== stale.id) sites.world.wires.cut(stale.id, id);
  say(sends('/queue/other', numbered('unconfirmed', 100)));
  await sites.pass(100);
  client.stop();
  sites.kill(stale);
  await drill.say(...sends('/queue/q', numbered('m', 20)), ...sends('/queue/filler', ['x'.repeat(20_000)]));
  await drill.take('/queue/filler');
  const later = drill.master;
  for (const one of sites.active) sites.kill(one);
  sites.active = [stale];
  const recovered = await operator.require('recover', stale.host, ({ print }, { disk, clock, random, network }) =>
    recoverDisk(dataDirectory, { yes: true }, { disk, clock, random, network, print, keep: async () => {} }),
  );
  sites.start(stale);
  await sites.until('a master', () => sites.master !== null);
  const fromEntry = `${Number(/its log ends at entry (\d+)/.exec(recovered)![1]) + 1}`;
  await operator.require('rejoin', later.host, async (ports, { disk }) => {
    await disk.remove('committed');
    await rejoinDisk(dataDirectory, `${dataDirectory}/later.jsonl`, { fromEntry }, ports, (change) => change(disk));
  });
  const file = await operator.keep('later.jsonl', later.host.device.contentOf('later.jsonl'));
  t.match((await drill.reconcile([file])).text, /still missing: 20 messages .*`lockstep restore DATA --admin URL`/);
  const folder = later.host.device.list('.').find((name) => name.startsWith('replaced-'));
  await operator.require('reconcile', later.host, (ports) =>
    reconcile([`${dataDirectory}/${folder}`], { yes: true }, ports),
  );
  t.same(await drill.take('/queue/q'), marked(numbered('m', 20)));
});

for (const isNoted of [true, false])
  t.test(
    `messages of transactions before the takeover do not come twice${isNoted ? '' : ' below level 6'}`,
    async (t) => {
      const drill = await Drill.open();
      const { sites } = drill;
      const transaction = (bodies: readonly string[]): readonly Frame[] => [
        ['BEGIN', { transaction: 't' }],
        ...sends('/queue/q', bodies, { transaction: 't' }),
        ['COMMIT', { transaction: 't' }],
      ];
      await drill.say(...transaction(numbered('early', 100)));
      sites.cutLine();
      await drill.say(...transaction(['late']), ...sends('/queue/filler', ['x'.repeat(20_000)]));
      t.ok(
        sites.master!.log.raft!.snapshotIndex > sites.standby[0]!.node!.applied,
        'a snapshot hides the transactions',
      );
      const [file] = await drill.takeOver();
      if (!isNoted) sites.master!.broker.replica.state.recoveries = { successions: [], reconciliations: [] };
      t.same(await drill.take('/queue/q'), marked(numbered('early', 100)));
      t.match((await drill.import(file!)).text, /^2 messages imported/);
      t.same(await drill.take('/queue/q'), ['late*']);
    },
  );

for (const isAlone of [false, true])
  t.test(`a witness gives the last copies${isAlone ? ', even without a data node' : ''}`, async (t) => {
    const drill = await Drill.open({ sizes: [3, 1], hasWitnesses: true });
    const { sites, master } = drill;
    const [slave, witness] = sites.active.filter((one) => one !== master) as [SiteNode, SiteNode];
    await drill.say(durable('s'), ...sends('/queue/filler', ['x'.repeat(20_000)]));
    sites.cutLine();
    sites.kill(slave);
    await drill.say(
      ...sends('/queue/q', numbered('m', 20)),
      ...sends('/queue/consumed', ['x']),
      ...sends('/topic/news', ['n']),
    );
    t.same(await drill.take('/queue/consumed'), ['x']);
    const { text } = await drill.reconcile(await drill.takeOver(isAlone ? [witness] : [slave, witness]));
    t.match(text, /^21 messages imported/);
    t.equal(text.includes('not compared: a and b'), isAlone);
    t.same(await drill.take('/queue/q'), marked(numbered('m', 20)));
    t.same(await drill.say(durable('s')), ['n*']);
  });

t.test('newer values and ended subscriptions stay, and a subscription of the lost site comes back', async (t) => {
  const drill = await Drill.open();
  await drill.say(durable('ended'), ...sends('/topic/last', ['first']));
  drill.sites.cutLine();
  await drill.say(durable('new'));
  await drill.say(...sends('/topic/last', ['old']), ...sends('/topic/news', ['n']));
  const [file] = await drill.takeOver();
  await drill.say(
    ['UNSUBSCRIBE', { id: 'ended', 'activemq.subscriptionName': 'ended' }],
    ...sends('/topic/last', ['newer']),
  );
  t.same((await drill.import(file!)).text.split('\n'), [
    '1 message imported into the broker',
    '  /dsub/c.new: 1 message',
    '  made: /dsub/c.new',
    '  left out: 1 message of /dsub/c.ended: the queue or subscription has ended since',
    '  left out: 1 message of /topic/last, retained: newer messages have taken their place',
    '',
  ]);
  t.same(await drill.take('/topic/last', { 'x-stream-offset': 'first' }), ['newer']);
  t.same(drill.sites.master!.broker.replica.boundQueues().toSorted(), ['/dsub/c.new', '/retained/last']);
  t.same(await drill.say(durable('new')), ['n*']);
});

t.test('a value or a second SEND that comes during the import wins', async (t) => {
  const drill = await Drill.open();
  const { sites, operator } = drill;
  const withId = (id: string, body: string): readonly Frame[] => sends('/queue/q', [body], { 'duplicate-id': id });
  sites.cutLine();
  await drill.say(
    ...sends('/topic/last', ['old']),
    ...['before', 'during', 'after'].flatMap((id) => withId(id, `old ${id}`)),
  );
  const files = await drill.takeOver();
  await drill.say(...withId('before', 'new before'));
  const { say, client } = await drill.connect(drill.master);
  const { text } = await operator.run(operator.desk, (ports) => {
    const post: typeof ports.post = async (path, body, answerMs) => {
      if ('last' in body && body.last === true) {
        say([...sends('/topic/last', ['new']), ...withId('during', 'new during')]);
        await sites.world.simulation.sleep(100);
      }
      return ports.post(path, body, answerMs);
    };
    return reconcile(files, { yes: true }, { ...ports, post });
  });
  client.stop();
  t.match(
    text,
    /^1 message imported.*1 message of \/queue\/q: their producers have sent them again.* 2 messages of these had become needless/s,
  );
  await drill.say(...withId('after', 'new after'));
  t.same((await drill.take('/queue/q')).toSorted(), ['new before', 'new during', 'old after*']);
  t.same(await drill.take('/topic/last', { 'x-stream-offset': 'first' }), ['new']);
});

t.test('a producer that repeats its last values after the import leaves the last one', async (t) => {
  const drill = await Drill.open();
  const values = numbered('v', 3).flatMap((body) => sends('/topic/last', [body], { 'duplicate-id': body }));
  drill.sites.cutLine();
  await drill.say(...values);
  t.match((await drill.reconcile(await drill.takeOver())).text, /^1 message imported/);
  await drill.say(...values);
  t.same(await drill.take('/topic/last', { 'x-stream-offset': 'first' }), ['v2*']);
});

for (const isBefore of [true, false])
  t.test(`a delayed message that is sent again ${isBefore ? 'before' : 'after'} the import comes once`, async (t) => {
    const drill = await Drill.open();
    const read = { 'x-queue-type': 'stream', 'x-stream-offset': 'first', ack: 'client' };
    const send = sends('/queue/s', ['x'], { 'duplicate-id': 'x', AMQ_SCHEDULED_DELAY: '10' });
    await drill.take('/queue/s', read);
    drill.sites.cutLine();
    await drill.say(...send);
    const files = await drill.takeOver();
    if (isBefore) await drill.say(...send);
    t.match((await drill.reconcile(files)).text, isBefore ? /^0 messages imported/ : /^1 message imported/);
    await drill.say(...send);
    t.match(await drill.take('/queue/s', read), { length: 1 });
  });

for (const [when, expected] of [
  ['before the import', 'x*'],
  ['during the import', 'x*'],
  ['after the import', 'x'],
  ['after its subscriber has returned', 'x'],
] as const)
  t.test(`a subscription of the lost site gets a repeated message once if that is due ${when}`, async (t) => {
    const drill = await Drill.open();
    const { sites, operator } = drill;
    const delayMs = 20_000;
    const send = sends('/topic/news', ['x'], { 'duplicate-id': 'x', AMQ_SCHEDULED_DELAY: String(delayMs) });
    sites.cutLine();
    await drill.say(durable('new'));
    await drill.say(...send);
    await sites.pass(delayMs);
    const files = await drill.takeOver();
    await drill.say(...send);
    if (when === 'before the import') await sites.pass(delayMs);
    if (when === 'after its subscriber has returned') await drill.say(durable('new'));
    await operator.run(operator.desk, (ports) => {
      const post: typeof ports.post = async (path, body, answerMs) => {
        if (when === 'during the import' && 'last' in body && body.last === true)
          await sites.world.simulation.sleep(delayMs);
        return ports.post(path, body, answerMs);
      };
      return reconcile(files, { yes: true }, { ...ports, post });
    });
    await sites.pass(delayMs);
    t.same(await drill.say(durable('new')), [expected]);
  });

t.test('a subscription of the lost site keeps the runs of a job whose repetition has begun', async (t) => {
  const drill = await Drill.open();
  const schedule = { AMQ_SCHEDULED_DELAY: '10', AMQ_SCHEDULED_PERIOD: '3600000', AMQ_SCHEDULED_REPEAT: '1' };
  const send = sends('/topic/news', ['x'], { 'duplicate-id': 'x', ...schedule });
  drill.sites.cutLine();
  await drill.say(durable('new'));
  await drill.say(...send);
  await drill.sites.pass(1000);
  const files = await drill.takeOver();
  await drill.say(...send);
  await drill.sites.pass(1000);
  await drill.reconcile(files);
  t.same(await drill.say(durable('new')), ['x*']);
});

t.test('a subscription of the lost site keeps a message whose repetition was due at once', async (t) => {
  const drill = await Drill.open();
  const send = (delay: string): readonly Frame[] =>
    sends('/topic/news', ['x'], { 'duplicate-id': 'x', AMQ_SCHEDULED_DELAY: delay });
  drill.sites.cutLine();
  await drill.say(durable('new'));
  await drill.say(...send('20000'));
  await drill.sites.pass(20_000);
  const files = await drill.takeOver();
  // A message for a fixed time has no delay left either.
  await drill.say(...send('0'));
  await drill.say(...sends('/topic/other', ['y'], { 'duplicate-id': 'x', AMQ_SCHEDULED_DELAY: '20000' }));
  await drill.reconcile(files);
  await drill.sites.pass(20_000);
  t.same(await drill.say(durable('new')), ['x*']);
});

t.test('a job with a duplicate id comes back with its runs so far, and once', async (t) => {
  const drill = await Drill.open();
  const schedule = { AMQ_SCHEDULED_DELAY: '10', AMQ_SCHEDULED_PERIOD: '3600000', AMQ_SCHEDULED_REPEAT: '5' };
  const send = sends('/queue/q', ['x'], { 'duplicate-id': 'x', ...schedule });
  drill.sites.cutLine();
  await drill.say(...send);
  t.match((await drill.reconcile(await drill.takeOver())).text, /^2 messages imported/);
  await drill.say(...send);
  t.equal(drill.sites.master!.broker.replica.listSchedules().length, 1);
  t.same(await drill.take('/queue/q'), ['x*']);
});

t.test('old messages do not displace newer ones from a queue that drops its oldest', async (t) => {
  const drill = await Drill.open();
  drill.sites.cutLine();
  await drill.say(...sends('/queue/three', numbered('old', 3)));
  const files = await drill.takeOver();
  await drill.say(...sends('/queue/three', numbered('new', 2)));
  t.match((await drill.reconcile(files)).text, 'left out: 2 messages of /queue/three: newer messages have taken');
  t.same(await drill.take('/queue/three'), ['new0', 'new1', 'old2*']);
});

t.test('nor do they displace one that comes during the import', async (t) => {
  const drill = await Drill.open();
  const { sites, operator } = drill;
  sites.cutLine();
  await drill.say(...sends('/queue/three', numbered('old', 2)));
  const files = await drill.takeOver();
  const { say, client } = await drill.connect(drill.master);
  await operator.run(operator.desk, (ports) => {
    const post: typeof ports.post = async (path, body, answerMs) => {
      if ('number' in body && body.number === 0) {
        say(sends('/queue/three', numbered('new', 2)));
        await sites.world.simulation.sleep(100);
      }
      return ports.post(path, body, answerMs);
    };
    return reconcile(files, { yes: true }, { ...ports, post });
  });
  client.stop();
  t.same(await drill.take('/queue/three'), ['new0', 'new1', 'old1*']);
});

t.test('the run of a job comes back for a subscription that the run at the broker has missed', async (t) => {
  const drill = await Drill.open();
  const end: Frame = ['UNSUBSCRIBE', { id: 'remade', 'activemq.subscriptionName': 'remade' }];
  await drill.say(durable('remade'));
  await drill.say(...sends('/topic/news', ['run'], { AMQ_SCHEDULED_DELAY: '1500' }));
  drill.sites.cutLine();
  await drill.say(end);
  await drill.say(...['remade', 'new', 'repeated'].map(durable));
  await drill.sites.pass(1500);
  const files = await drill.takeOver();
  await drill.sites.pass(300);
  t.same(await drill.say(durable('repeated')), []);
  t.match((await drill.reconcile(files)).text, /^2 messages imported/);
  t.same(await drill.say(durable('remade')), ['run']);
  for (const name of ['new', 'repeated']) t.same(await drill.say(durable(name)), ['run*']);
});

t.test('a subscription that is made again gets a second SEND once, and no message from before its end', async (t) => {
  const drill = await Drill.open();
  const send = sends('/topic/news', ['resent'], { 'duplicate-id': 'x' });
  await drill.say(durable('ended'));
  drill.sites.cutLine();
  await drill.say(durable('early'), durable('late'));
  await drill.say(...send, ...sends('/topic/news', ['old']));
  const files = await drill.takeOver();
  await drill.say(['UNSUBSCRIBE', { id: 'ended', 'activemq.subscriptionName': 'ended' }]);
  await drill.say(durable('ended'), durable('early'));
  await drill.say(...send);
  await drill.say(durable('late'));
  await drill.reconcile(files);
  t.same(await drill.say(durable('early')), ['resent', 'old*']);
  t.same(await drill.say(durable('late')), ['resent*', 'old*']);
  t.same(await drill.say(durable('ended')), ['resent']);
});

t.test(
  'the messages of a subscription that has changed its topic at the lost site wait for its consumer',
  async (t) => {
    const drill = await Drill.open();
    await drill.take('/topic/former', { 'activemq.subscriptionName': 's' });
    drill.sites.cutLine();
    await drill.say(durable('s'));
    await drill.say(...sends('/topic/news', ['n']));
    const files = await drill.takeOver();
    t.match((await drill.reconcile(files)).error, /changed \/dsub\/c.s to \/topic\/news.*let its consumer subscribe/);
    t.match((await drill.reconcile(files, { partial: true })).text, 'left out: 1 message of /dsub/c.s');
    await drill.say(durable('s'));
    await drill.reconcile(files);
    t.same(await drill.say(durable('s')), ['n*']);
  },
);

t.test('so do those that the broker could keep, because the returning consumer would delete them', async (t) => {
  for (const change of [{ selector: 'kind IS NULL' }, { destination: '/topic/>' }]) {
    const drill = await Drill.open();
    const take = (): Promise<unknown> => drill.take('/topic/news', { 'activemq.subscriptionName': 's', ...change });
    await drill.say(durable('s'));
    drill.sites.cutLine();
    await take();
    await drill.say(...sends('/topic/news', ['n']));
    const files = await drill.takeOver();
    t.match((await drill.reconcile(files)).error, /changed \/dsub\/c.s.*let its consumer subscribe/);
    await take();
    await drill.reconcile(files);
    t.same(await take(), ['n*']);
  }
});

t.test('so does a delayed message, if its topic reaches the changed subscription', async (t) => {
  for (const topic of ['/topic/news', '/topic/other']) {
    const drill = await Drill.open();
    const changed = { 'activemq.subscriptionName': 's', selector: 'kind IS NULL' };
    await drill.say(durable('s'));
    drill.sites.cutLine();
    await drill.take('/topic/news', changed);
    await drill.say(...sends(topic, ['n'], { AMQ_SCHEDULED_DELAY: '2000' }));
    const files = await drill.takeOver();
    const { error } = await drill.reconcile(files);
    t.equal(error?.includes('let its consumer subscribe') ?? null, topic === '/topic/news' ? true : null);
    await drill.take('/topic/news', changed);
    await drill.reconcile(files);
    await drill.sites.pass(2000);
    t.same(await drill.take('/topic/news', changed), topic === '/topic/news' ? ['n'] : []);
  }
});

t.test('a retained message comes once from a witness alone, and then from all nodes', async (t) => {
  const drill = await Drill.open({ sizes: [3, 1], hasWitnesses: true });
  drill.sites.cutLine();
  await drill.say(...sends('/topic/history', ['first']));
  // The witness learns that all nodes have this message, so the snapshot that the filler causes removes it from its log.
  await drill.sites.pass(1000);
  await drill.say(...sends('/queue/filler', ['x'.repeat(20_000)]));
  await drill.say(...sends('/topic/history', ['second']));
  const files = await drill.takeOver();
  await drill.say(...sends('/topic/history', ['new']));
  t.match((await drill.reconcile(files.slice(2))).text, /retained: 1 message\n.*that none of these nodes has/);
  await drill.reconcile(files);
  t.same(await drill.take('/topic/history', { 'x-stream-offset': 'first' }), ['new', 'second*', 'first*']);
});

t.test('a delayed message comes back although a witness alone had only the run of its job', async (t) => {
  const drill = await Drill.open({ sizes: [3, 1], hasWitnesses: true });
  const read = { 'x-queue-type': 'stream', 'x-stream-offset': 'first', ack: 'client' };
  await drill.take('/queue/s', read);
  drill.sites.cutLine();
  await drill.say(...sends('/queue/s', ['delayed'], { AMQ_SCHEDULED_DELAY: '1500' }));
  await drill.say(...sends('/queue/filler', ['x'.repeat(20_000)]));
  await drill.sites.pass(1500);
  t.same(await drill.take('/queue/s', read), ['delayed']);
  const files = await drill.takeOver();
  t.match((await drill.reconcile(files.slice(2))).text, /^0 messages imported.*that none of these nodes has/s);
  await drill.reconcile(files);
  t.same(await drill.take('/queue/s', read), ['delayed*']);
});

t.test('copies, dead letters and runs of jobs that the broker makes itself do not come back', async (t) => {
  const drill = await Drill.open();
  const { sites } = drill;
  const stream = { 'x-queue-type': 'stream' };
  await drill.say(
    ...sends('/queue/s', ['first'], stream),
    ...sends('/queue/s', ['delayed'], { AMQ_SCHEDULED_DELAY: '600' }),
    ...sends('/queue/q', ['moved']),
    ...sends('/queue/rejected1', ['dead']),
  );
  sites.cutLine();
  const move = { type: 'move', queue: '/queue/q', to: '/queue/s', selector: null, count: null } as const;
  await sites.settle('the move', sites.master!.services.queueAdmin.carryOut(move));
  await drill.take('/queue/rejected1', { ack: 'client' });
  await sites.pass(600);
  t.same(await drill.take('/queue/s', { 'x-stream-offset': 'first' }), ['first', 'moved', 'delayed']);
  t.equal(sites.master!.queues().find(({ name }) => name === '/queue/ActiveMQ.DLQ')?.depth, 1);
  t.match((await drill.reconcile(await drill.takeOver())).text, /^0 messages imported/);
  t.same(await drill.take('/queue/s', { 'x-stream-offset': 'first' }), ['first', 'delayed']);
  t.same(await drill.take('/queue/q'), ['moved*']);
});

for (const order of ['together', 'first site first', 'second site first'] as const)
  t.test(`after two takeovers, a message that was brought back before comes once: ${order}`, async (t) => {
    const drill = await Drill.open();
    const { sites } = drill;
    sites.cutLine();
    await drill.say(...sends('/queue/q', ['first site']));
    const first = await drill.takeOver();
    await sites.addStandby();
    sites.cutLine();
    await drill.reconcile(first);
    await drill.say(...sends('/queue/q', ['second site']));
    const second = await drill.takeOver();
    const runs = {
      together: [[...first, ...second]],
      'first site first': [first, second],
      'second site first': [second, first],
    };
    for (const files of runs[order]) t.equal((await drill.reconcile(files)).error, null);
    t.same(await drill.take('/queue/q'), ['first site*', 'second site*']);
  });

async function backUp({ sites }: Drill, node: BrokerNode): Promise<string> {
  const read = async (): Promise<string> => {
    let text = '';
    for await (const block of (await node.services.backups.begin())!.blocks) text += block.text;
    return text;
  };
  return (await sites.settle('the backup', read()))!;
}

/** Makes a durable subscription at a linked broker, and returns what it receives. */
async function subscribeAt(drill: Drill, name: string): Promise<readonly string[]> {
  const received: string[] = [];
  (await drill.connect({ id: name as NodeId }, received)).say([durable(name)]);
  await drill.sites.pass(500);
  return received;
}

t.test('messages wait for the linked broker that lacked them, in order, and go to no other', async (t) => {
  const drill = await Drill.open({ acceptsLinks: true });
  const { sites } = drill;
  sites.cutLine();
  for (const name of ['near', 'far']) await startLinked(drill, name);
  const [near, far] = [await subscribeAt(drill, 'near'), await subscribeAt(drill, 'far')];
  for (const node of ['a', 'd']) sites.world.wires.cut('far', node);
  await drill.say(...sends('/topic/news', ['in transfer'], { persistent: 'true' }));
  sites.world.wires.breakConnections('far', 'a');
  await sites.pass(500);
  await drill.say(...sends('/topic/news', ['waiting'], { persistent: 'true' }));
  await drill.say(...sends('/queue/filler', ['x'.repeat(20_000)]));
  const files = await drill.takeOver();
  sites.world.wires.cut('far', 'd');
  t.match((await drill.reconcile(files)).text, /for linked brokers: 2 messages/);
  await sites.pass(5000);
  sites.world.wires.heal('far', 'd');
  await sites.until('the messages', () => far.length >= 2);
  t.same(far, ['in transfer*', 'waiting*']);
  t.same(near, ['in transfer', 'waiting']);
});

t.test('a message for a linked broker comes back although a witness alone did not know the interest', async (t) => {
  const drill = await Drill.open({ sizes: [3, 1], hasWitnesses: true, acceptsLinks: true });
  const { sites, master } = drill;
  const witness = sites.active.find((one) => one.witness)!;
  await startLinked(drill, 'far');
  const far = await subscribeAt(drill, 'far');
  await drill.say(...sends('/queue/filler', numbered('x'.repeat(2000), 20)));
  await sites.pass(1000);
  sites.cutLine();
  sites.kill(sites.active.find((one) => one !== master && one !== witness)!);
  sites.world.wires.cut('far', master.id);
  sites.world.wires.breakConnections('far', master.id);
  await drill.say(...sends('/topic/news', ['waiting'], { persistent: 'true' }));
  const [ofWitness, ofMaster] = await drill.takeOver([witness, master]);
  t.notMatch((await drill.reconcile([ofWitness!])).text, /for linked brokers/);
  t.match((await drill.reconcile([ofMaster!])).text, /for linked brokers: 1 message/);
  t.match((await drill.reconcile([ofWitness!, ofMaster!])).text, /^0 messages imported/);
  await drill.say(...sends('/topic/news', ['last'], { persistent: 'true' }));
  await sites.until('the messages', () => far.includes('last'));
  t.same(far, ['waiting*', 'last']);
});

t.test('the run of a job comes back for a linked broker that has subscribed at the lost site', async (t) => {
  const drill = await Drill.open({ acceptsLinks: true, logSizes: { snapshotBytes: 1 << 20 } });
  const { sites } = drill;
  for (const name of ['near', 'far']) await startLinked(drill, name);
  const near = await subscribeAt(drill, 'near');
  await drill.say(...sends('/topic/news', ['run'], { AMQ_SCHEDULED_DELAY: '1500' }));
  sites.cutLine();
  const far = await subscribeAt(drill, 'far');
  for (const name of ['near', 'far']) for (const node of ['a', 'd']) sites.world.wires.cut(name, node);
  await sites.pass(1500);
  for (const name of ['near', 'far']) sites.world.wires.breakConnections(name, 'a');
  await drill.reconcile(await drill.takeOver());
  await drill.say(...sends('/topic/news', ['last'], { persistent: 'true' }));
  await sites.until('the messages', () => near.includes('last') && far.length > 0);
  t.same(
    far.filter((body) => body !== 'last'),
    ['run*'],
  );
  t.same(near, ['run*', 'last']);
});

t.test('a backup brings the messages that wait for a linked broker to a new broker', async (t) => {
  const drill = await Drill.open({ sizes: [1, 0], acceptsLinks: true });
  const { sites, operator, master } = drill;
  await startLinked(drill, 'far');
  const received = await subscribeAt(drill, 'far');
  sites.world.wires.cut('far', 'a');
  await drill.say(...sends('/topic/news', ['n'], { persistent: 'true' }));
  sites.world.wires.breakConnections('far', 'a');
  const file = await operator.keep('backup.jsonl', await backUp(drill, sites.master!));
  sites.kill(master);
  master.host.replaceDisk();
  sites.start(master);
  await sites.until('a new broker', () => (sites.master?.log.level ?? 0) >= 6);
  t.match((await drill.import(file)).text, /^1 message imported/);
  await drill.say(...sends('/queue/filler', ['x'.repeat(20_000)]));
  t.ok(sites.master!.log.raft!.snapshotIndex > 0);
  sites.kill(master);
  sites.start(master);
  sites.world.wires.healAll();
  await sites.until('the message', () => received.length > 0);
  t.same(received, ['n*']);
});

t.test('the subscriptions of a broker get the imported messages that waited for this very broker', async (t) => {
  const drill = await Drill.open({ sizes: [1, 0], acceptsLinks: true });
  const { sites, operator } = drill;
  const far = await startLinked(drill, 'far');
  const take = (name: string, selector: string): Promise<unknown> =>
    drill.take('/topic/news', { 'activemq.subscriptionName': name, selector });
  for (const kind of ['a', 'b']) await take(kind, `kind = '${kind}'`);
  const { say } = await drill.connect({ id: 'far' as NodeId });
  await sites.pass(500);
  sites.world.wires.cut('far', 'a');
  await sites.until('the RECEIPT', say(sends('/topic/news', ['n'], { persistent: 'true', kind: 'a' })));
  t.match((await drill.import(await operator.keep('far.jsonl', await backUp(drill, far)))).text, /^1 message imported/);
  t.same([await take('a', "kind = 'a'"), await take('b', "kind = 'b'")], [['n'], []]);
});

t.test('a linked broker gets once what waited for it, however many subscriptions get the message here', async (t) => {
  const drill = await Drill.open({ acceptsLinks: true });
  const { sites } = drill;
  await startLinked(drill, 'far');
  const received = await subscribeAt(drill, 'far');
  await drill.say(durable('one'), durable('two'));
  sites.cutLine();
  sites.world.wires.cut('far', 'a');
  await drill.say(...sends('/topic/news', ['n'], { persistent: 'true' }));
  // Otherwise the socket of the killed master delivers the transfer when the wire is healed.
  sites.world.wires.breakConnections('far', 'a');
  const [file] = await drill.takeOver();
  t.match((await drill.reconcile([file!])).text, /^3 messages imported.*\/topic\/news, for linked brokers: 1 message/s);
  t.match((await drill.import(file!, { only: '/dsub/c.one' })).text, /is not compared.*\n1 message imported/);
  await drill.say(...sends('/topic/news', ['last'], { persistent: 'true' }));
  await sites.until('the last message', () => received.includes('last'));
  t.same(received, ['n*', 'last'], 'nor does a plain import publish the message of a subscription again');
});

t.test('a file that cannot be compared is refused with a remedy', async (t) => {
  const drill = await Drill.open();
  const { sites, operator } = drill;
  sites.cutLine();
  await drill.say(...sends('/queue/q', ['x']));
  const [file] = await drill.takeOver();
  const text = decodeText(operator.desk.device.contentOf('0.jsonl'));
  const changed = await operator.keep('changed.jsonl', text.replace('"body":"x"', '"body":"y"'));
  t.match((await drill.reconcile([changed])).error, /checksum does not match.*name the folder `replaced-…`/);
  const plain = await operator.keep('plain.jsonl', text.replace('"version":3', '"version":1'));
  t.match((await drill.reconcile([plain])).error, /is not a file of `lockstep members rejoin` with a log/);

  const stranger = await Drill.open({ seed: 'another broker', sizes: [1, 0] });
  const copy = await stranger.operator.keep('0.jsonl', text);
  t.match((await stranger.import(copy)).text, /has not replaced its cluster.*\n1 message imported into the broker/);
  t.match((await drill.reconcile([file!])).text, /^1 message imported/);
});

t.test('the file of a node is refused by the cluster of that node, which has its messages', async (t) => {
  const drill = await Drill.open({ sizes: [3, 0] });
  const { sites, operator, master } = drill;
  await drill.say(...sends('/queue/q', ['x']));
  const slave = sites.active.find((one) => one !== master)!;
  sites.kill(slave);
  await operator.require('rejoin', slave.host, (ports, { disk }) =>
    rejoinDisk(dataDirectory, `${dataDirectory}/own.jsonl`, { fromEntry: '2' }, ports, (change) => change(disk)),
  );
  const file = await operator.keep('own.jsonl', slave.host.device.contentOf('own.jsonl'));
  for (const { error } of [await drill.reconcile([file]), await drill.import(file)])
    t.match(error, /^nothing was imported: node \w belongs to this very cluster: check that --admin names the site/);
  t.same(await drill.take('/queue/q'), ['x']);
});

t.test('a backup has a waiting message whose record is replaced while it runs', async (t) => {
  const drill = await Drill.open({ sizes: [1, 0], logSizes: { segmentBytes: 8192, tailBytesMax: 4096 } });
  const { sites } = drill;
  const churn = async (): Promise<void> => {
    for (let round = 0; round < 6; round++) {
      await drill.say(...sends('/queue/filler', ['x'.repeat(10_000)]));
      await drill.take('/queue/filler');
    }
    await sites.pass(2000);
  };
  const padding = { padding: 'x'.repeat(10_000) };
  // When the backup begins, the record of the schedule is in the record store, and that of `moved` in the log.
  await drill.say(...sends('/queue/s', ['first'], { 'x-queue-type': 'stream' }));
  await drill.say(...sends('/queue/s', ['job'], { ...padding, AMQ_SCHEDULED_DELAY: '8000' }));
  await churn();
  await drill.say(...sends('/queue/from', ['moved'], padding));
  const { log, broker, services } = sites.master!;
  const replaced = [...broker.replica.messages()].filter(({ destination }) => destination !== '/queue/s');
  const blocks = (await sites.settle('the start', services.backups.begin()))!.blocks[Symbol.asyncIterator]();
  await sites.settle('the first line', blocks.next());
  const move = { type: 'move', queue: '/queue/from', to: '/queue/s', selector: null, count: null } as const;
  await sites.settle('the move', services.queueAdmin.carryOut(move));
  await sites.pass(8000);
  await churn();
  const readRest = async (): Promise<string> => {
    const block = await blocks.next();
    return block.done === true ? '' : block.value.text + (await readRest());
  };
  const text = (await sites.settle('the backup', readRest()))!;
  const bodies = Array.from(text.matchAll(/"body":"(\w+)"/g), (match) => match[1]!);
  t.same(bodies.toSorted(), ['first', 'job', 'moved']);
  await churn();
  const later = await sites.settle('the records', log.readPayloads(replaced.map(({ position }) => position)));
  t.same(later, ['gone', 'gone'], 'the end of the backup frees them');
});
