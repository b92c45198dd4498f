import t from 'tap';

import { Net } from './sites.ts';

const queue = '/queue/q';
const exclusive = { exclusive: true };

function chain(...names: readonly string[]): Net {
  const net = new Net(...names);
  for (const [i, name] of names.slice(1).entries()) net.link(name, names[i]!);
  net.run();
  return net;
}

function send(net: Net, at: string, bodies: string, group: string = ''): void {
  for (const body of bodies) net.at(at).publish(queue, body, { group });
  net.run(1500);
}

function join(net: Net, at: string, session: string, prefetch: number, attributes: object | null = null): void {
  net.at(at).subscribe(session, queue, prefetch, attributes);
  net.run();
}

/** Everything that was delivered since the last call, as `broker: bodies`. */
function delivered(net: Net): string[] {
  return [...net.sites.values()]
    .filter(({ given }) => given.length > 0)
    .map(
      ({ name, given }) =>
        `${name}: ${given
          .splice(0)
          .map((one) => one.split(' ')[1])
          .join('')}`,
    );
}

for (const names of [
  ['a', 'b'],
  ['a', 'hub', 'b'],
]) {
  t.test(`a group stays with its remote consumer when others join, over ${names.length - 1} links`, (t) => {
    const net = chain(...names);
    join(net, 'b', 'hoarder', 1);
    send(net, 'a', '1234', 'g');
    for (const name of names.slice(0, -1)) join(net, name, 'near', 10);
    send(net, 'a', '5', 'g');
    send(net, 'a', 'x', 'other');
    t.same(delivered(net), ['a: x', 'b: 1']);
    net.at('b').end('hoarder');
    net.run(2000);
    t.same(
      delivered(net)
        .flatMap((line) => line.split(' ')[1]!.split(''))
        .toSorted(),
      '12345'.split(''),
    );
    t.end();
  });
}

t.test('groups keep their order and their link while two links take turns', (t) => {
  const net = chain('b', 'a', 'c');
  for (const name of ['b', 'c']) join(net, name, 'worker', 1);
  for (let i = 0; i < 10; i++) for (const group of 'gh') net.at('a').publish(queue, `${group}${i}`, { group });
  net.run();
  t.same(
    delivered(net)
      .map((line) => line.slice(3))
      .toSorted(),
    ['g0g1g2g3g4g5g6g7g8g9', 'h0h1h2h3h4h5h6h7h8h9'],
  );
  t.end();
});

t.test('messages of a group that wait for a busy consumer do not go back to where they came from', (t) => {
  const net = chain('a', 'b');
  join(net, 'b', 'hoarder', 2);
  net.at('a').publish(queue, '1', { group: 'g' });
  net.at('a').publish(queue, '2', { group: 'h' });
  net.at('b').publish(queue, 'x');
  net.run();
  join(net, 'a', 'near', 10);
  send(net, 'a', '3', 'h');
  t.same(delivered(net), ['b: x1']);
  t.end();
});

t.test('a group waits through a short break of its link, and moves on after a long one', (t) => {
  const net = chain('a', 'b');
  join(net, 'b', 'far', 10);
  send(net, 'a', '1', 'g');
  join(net, 'a', 'near', 10);
  for (const name of ['b', 'a']) {
    net.at(name).changeMaster(false);
    send(net, 'a', name, 'g');
  }
  t.same(delivered(net), ['b: 1ba']);
  net.down.add('b-a');
  net.break('b-a', null);
  send(net, 'a', '3', 'g');
  t.same(delivered(net), []);
  net.run(10_000);
  t.same(delivered(net), ['a: 3']);
  t.end();
});

t.test('the first exclusive consumer of the network gets the messages of all brokers, and then the next', (t) => {
  const net = chain('b', 'a', 'c', 'd');
  join(net, 'a', 'plain', 10);
  for (const name of ['c', 'b', 'd', 'a']) join(net, name, 'only', 10, exclusive);
  for (const name of ['c', 'b', 'd', 'a']) {
    for (const at of 'abcd') send(net, at, at);
    t.same(delivered(net), [`${name}: abcd`]);
    net.at(name).end('only');
    net.run();
  }
  t.end();
});

t.test('an exclusive consumer with a higher priority takes the queue over', (t) => {
  const net = chain('b', 'a', 'c');
  join(net, 'b', 'only', 10, exclusive);
  join(net, 'c', 'only', 10, { ...exclusive, priority: 1 });
  send(net, 'a', '12');
  join(net, 'a', 'only', 10, { ...exclusive, priority: 2 });
  send(net, 'b', '34');
  t.same(delivered(net), ['a: 34', 'c: 12']);
  t.end();
});

t.test('an exclusive consumer keeps the queue through a fail-over, and loses it when its link stays down', (t) => {
  const net = chain('b', 'a', 'c');
  join(net, 'c', 'only', 10, exclusive);
  join(net, 'b', 'only', 10, exclusive);
  join(net, 'a', 'plain', 10);
  send(net, 'a', '1');
  for (const name of ['c', 'b', 'a']) {
    net.at(name).changeMaster(false);
    send(net, 'a', name);
  }
  t.same(delivered(net), ['c: 1cba']);
  net.down.add('c-a');
  net.break('c-a', null);
  send(net, 'a', '2');
  t.same(delivered(net), []);
  net.run(10_000);
  t.same(delivered(net), ['b: 2']);
  t.end();
});

t.test('a group waits for its busy consumer behind a link that has credit for another selector', (t) => {
  const net = chain('a', 'b', 'c');
  const b = net.at('b');
  net.at('c').subscribe('choosy', '/queue/>', 10, { selector: "n = 'other'" });
  join(net, 'b', 'hoarder', 1);
  send(net, 'a', '1', 'g');
  join(net, 'a', 'near', 10);
  send(net, 'a', '2', 'g');
  t.same(delivered(net), ['b: 1']);

  // The credit arrives before the link is offered the waiting message again.
  const { session, subscription, tag } = b.last!;
  b.ask({ type: 'settle', session, settlement: { subscription, outcome: 'ack', tags: [tag] } });
  net.run(20);
  send(net, 'a', '3', 'g');
  t.same(delivered(net), ['b: 2']);
  t.end();
});

t.test('a group goes on waiting for its link if the new master rejects the announcement', (t) => {
  const net = chain('a', 'b');
  join(net, 'b', 'far', 10);
  send(net, 'a', '1', 'g');
  join(net, 'a', 'near', 10);
  const laterIncarnation = Number.MAX_SAFE_INTEGER;
  // The link closes, and the next message of that connection completes the announcement.
  net.tamper = (from, said) => {
    if (from.name !== 'b' || said.type !== 'hello') return [said];
    const series = { broker: 'b', link: 'b-a', incarnation: 1, opened: 1 };
    const announcement = { isComplete: true, brokers: [] };
    return [said, { type: 'begin', series, laterIncarnation }, { type: 'demand', announcement }];
  };
  net.at('a').changeMaster(false);
  send(net, 'a', '2', 'g');
  net.tamper = (_, said) => [said];
  net.run(3000);
  t.same(delivered(net), ['b: 12']);
  t.end();
});

for (const [owned, group, attributes] of [
  ['a group', 'g', null],
  ['an exclusive consumer', '', exclusive],
] as const) {
  t.test(`${owned} keeps its link through a restart of all nodes, and a lost link is awaited once`, (t) => {
    const net = chain('a', 'b');
    const a = net.at('a');
    const restart = (): void => {
      net.down.add('b-a');
      a.replace();
      join(net, 'a', 'near', 10);
    };
    join(net, 'b', 'far', 10, attributes);
    send(net, 'a', '0', group && 'early');
    send(net, 'a', '1', group);
    restart();
    send(net, 'a', '2', group);
    net.down.clear();
    net.run(3000);
    t.same(delivered(net), ['b: 012']);

    restart();
    send(net, 'a', '3', group);
    net.run(10_000);
    t.same(delivered(net), ['a: 3']);
    restart();
    send(net, 'a', '4', group);
    t.same(delivered(net), ['a: 4']);
    t.end();
  });
}
