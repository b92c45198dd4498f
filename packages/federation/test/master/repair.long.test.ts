import { inspectCommand } from '@lockstep/core';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Net } from './sites.ts';
import { holdBack, passTime, play, repair, scenarios } from './repair-trial.ts';

t.setTimeout(600_000);

const clean = { unmarked: [], left: { messages: 0, bytes: 0 }, imbalances: [] };

for (const [name, scenario] of Object.entries(scenarios)) {
  const { sender, sent } = play(scenario);
  const positions = sender.log.commands.flatMap((command, i) =>
    !isShortRun || inspectCommand(command)?.kind === 'link' ? [i + 1] : [],
  );

  t.test(`${name}: any lost entry costs at most its own message, and repetitions are marked`, (t) => {
    const outcomes = positions.map((position) => {
      const scene = play(scenario);
      const isAboutLinks = inspectCommand(scene.sender.log.commands[position - 1]!)?.kind === 'link';
      const { lost, repeated, ...rest } = repair(scene, [position]);
      return { position, ...rest, lost: lost.filter((one) => one !== position), others: isAboutLinks ? [] : repeated };
    });
    t.same(
      outcomes,
      positions.map((position) => ({ position, ...clean, lost: [], others: [] })),
    );
    t.end();
  });

  t.test(`${name}: three lost entries in a row cost at most their own messages`, (t) => {
    const firsts = positions
      .filter((position, i) => position > Math.min(...sent.values()) && (!isShortRun || i % 3 === 0))
      .map((position) => position - 2);
    const outcomes = firsts.map((first) => {
      const damaged = [first, first + 1, first + 2];
      const { lost, unmarked, left, imbalances } = repair(play(scenario), damaged);
      return { first, unmarked, left, imbalances, lost: lost.filter((one) => !damaged.includes(one)) };
    });
    t.same(
      outcomes,
      firsts.map((first) => ({ first, ...clean, lost: [] })),
    );
    t.end();
  });
}

t.test('a lost `bind` repeats only its own messages, and each message counts as forwarded once', (t) => {
  for (const [from, to, repeats] of [
    [0, 3, true],
    [3, 13, true],
    [13, 23, false],
  ] as const) {
    const scene = play(scenarios['queue messages']!);
    const bound = [...scene.sent.values()].slice(from, to);
    const { lost, repeated } = repair(scene, [bound.at(-1)! + 1]);
    t.same({ lost, repeated }, { lost: [], repeated: repeats ? bound : [] });
    t.match(scene.sender.broker.status.accountOf('/queue/q'), { entered: 23, left: { forwarded: 23 } });
  }
  t.end();
});

t.test('a message in transfer whose record is lost leaves alone, and counts as lost', (t) => {
  const scenario = scenarios['queue and topic messages']!;
  for (const [one, position] of [...play(scenario).sent].filter((_, i) => i >= 8 && (!isShortRun || i % 3 === 0))) {
    const scene = play(scenario);
    const isReceived = scene.receiver.given.includes(one);
    t.same(repair(scene, [], [position]), { ...clean, repeated: [], lost: isReceived ? [] : [position] }, one);
    t.equal(scene.sender.broker.status.accountOf('/queue/q')!.left.lost, one.startsWith('queue') ? 1 : 0);
  }
  t.end();
});

t.test('the next master finishes a repair that was interrupted before its snapshot', (t) => {
  const scene = play(scenarios['queue messages']!);
  const bound = [...scene.sent.values()].slice(3, 13);
  t.same(repair(scene, [bound.at(-1)! + 1], null), { ...clean, lost: [], repeated: bound });
  t.notOk(scene.sender.broker.replica.linkRecovery.isUnfinished);
  t.end();
});

t.test('a lost entry before a renewal of the incarnation costs only its own message', (t) => {
  const scene = play(({ net, sender }, send) => {
    send('/topic/t', 2);
    const laterIncarnation = sender.broker.replica.state.links.self.incarnation + 5000;
    net.tamper = (from, said) => [from !== sender && said.type === 'begin' ? { ...said, laterIncarnation } : said];
    net.break('a-b', null);
    net.run(500);
    t.ok(sender.broker.replica.state.links.self.incarnation > laterIncarnation);
    send('/topic/t', 2);
    net.down.add('a-b');
    net.break('a-b', null);
    send('/topic/t', 2);
  });
  t.equal(scene.receiver.given.length, 4);
  t.same(repair(scene, [scene.sent.get('topic <0>')!]), { ...clean, lost: [], repeated: [] });
  t.end();
});

for (const destination of ['/queue/q', '/topic/durable']) {
  t.test(`${destination}: a message that a repaired receiver has forgotten comes again as redelivered`, (t) => {
    const { net, sender, receiver } = play((scene, send) => {
      scene.receiver.subscribeDurably('durable', '/topic/durable', 'main');
      scene.net.run(10);
      send(destination, 1);
      holdBack(scene.net, true);
      send(destination, 1);
    });
    const before = receiver.given.length;
    const last = receiver.log.commands.findIndex((command) => new TextDecoder().decode(command).endsWith('<1>'));
    receiver.repair([last + 1], []);
    receiver.subscribe('queue again', '/queue/q');
    receiver.subscribeDurably('durable again', '/topic/durable', 'main');
    holdBack(net, false);
    passTime(net);
    // The mark `redelivered` is part of the sender's snapshot.
    sender.replace();
    net.tamper = (_, said) => [said];
    passTime(net);
    sender.publish(destination, '<2>');
    net.run(10);
    const marked = receiver.given.map((one, i) => one.slice(-3) + (receiver.redelivered.has(i) ? ' again' : ''));
    const later = marked.slice(before).filter((one) => !one.startsWith('<0>'));
    t.same(later, ['<1> again', '<2>']);
    t.end();
  });
}

t.test("a receiver that has lost the entry with its name keeps a topic's messages for its subscriptions", (t) => {
  const net = new Net('a', 'b');
  const receiver = net.at('b');
  net.link('a', 'b');
  net.run();
  receiver.subscribeDurably('c', '/topic/t', 'd');
  net.run();
  receiver.end('c');
  net.at('a').publish('/topic/t', '1');
  net.run();
  receiver.repair([receiver.log.commands.findIndex((command) => inspectCommand(command)?.kind === 'link') + 1], []);
  receiver.given = [];
  net.run();
  receiver.subscribeDurably('c', '/topic/t', 'd');
  net.run();
  t.same([receiver.given, receiver.forwardCount], [['c 1'], 0]);
  t.end();
});
