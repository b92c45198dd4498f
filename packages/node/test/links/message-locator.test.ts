import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import { MessageLocator } from '../../src/links/message-locator.ts';
import type { MessageLocatorPorts } from '../../src/links/message-locator.ts';

const series = { broker: 'paris', link: 'hub', incarnation: 1, opened: 5 };

type Sent = Parameters<MessageLocatorPorts['send']>;

function start(): { readonly locator: MessageLocator; readonly sent: Sent[]; readonly timers: (() => void)[] } {
  const [sent, timers]: [Sent[], (() => void)[]] = [[], []];
  const clock: Pick<Clock, 'setTimer'> = {
    setTimer: (_ms, callback) => {
      timers.push(callback);
      return { cancel: () => void timers.splice(timers.indexOf(callback), 1) };
    },
  };
  const idOf: MessageLocatorPorts['idOf'] = (_series, number) => (number === 1 ? 77 : null);
  return { locator: new MessageLocator({ clock, idOf, send: (...one) => void sent.push(one) }), sent, timers };
}

t.test('the id of a transferred message is requested from the remote broker', async (t) => {
  const { locator, sent, timers } = start();
  locator.handleHello('hub');
  const asked = locator.locate('hub', series, 3);
  t.same(sent, [['hub', { type: 'locate', series, number: 3 }]]);
  locator.handleMessage('hub', { type: 'located', series, number: 2, id: 1 });
  locator.handleMessage('hub', { type: 'located', series, number: 3, id: 9 });
  t.equal(await asked, 9);
  t.same(timers, []);
});

t.test('locating a message returns null if the remote broker is disconnected or silent', async (t) => {
  const { locator, sent, timers } = start();
  t.equal(await locator.locate('hub', series, 3), null, 'the link is not connected');
  t.same(sent, []);
  locator.handleHello('hub');
  const late = locator.locate('hub', series, 3);
  timers[0]!();
  t.equal(await late, null);
  const broken = locator.locate('hub', series, 3);
  locator.handleDisconnect('hub');
  t.equal(await broken, null);
});

t.test('questions of a remote broker are answered with the id of the message or null', (t) => {
  const { locator, sent } = start();
  locator.handleMessage('hub', { type: 'locate', series, number: 1 });
  locator.handleMessage('hub', { type: 'locate', series, number: 2 });
  t.match(sent, [
    ['hub', { type: 'located', number: 1, id: 77 }],
    ['hub', { type: 'located', number: 2, id: null }],
  ]);
  t.end();
});
