import t from 'tap';
import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';

const key = { 'lockstep-key': 'k' };
const action = (name: string): Headers => ({ ...key, 'lockstep-key-action': name });

/** The request of the SEND, or the message of its ERROR. */
function sent(headers: Headers, bench = SessionBench.connected('1.2')): unknown {
  const [request] = bench.client('SEND', { destination: '/queue/a', ...headers }, 'body').requests();
  return errorOf(bench.written()) ?? request;
}

t.test('a SEND has a key only by the header for that', async (t) => {
  t.match(sent({ ...key, 'lockstep-key-alias': 'k' }), {
    message: { attributes: { key: { action: 'keep', name: 'k', alias: /^$/ } } },
  });
  t.match(sent(action('remove')), { message: { body: { length: 0 }, attributes: { key: { action: 'remove' } } } });
  t.match(sent(action('ask')), { type: 'askKey', destination: '/queue/a', key: 'k' });
  t.has(sent({ 'lockstep-message-key': 'k', _AMQ_LVQ_NAME: 'k' }), { message: { attributes: null } });
});

t.test('a SEND whose key would not do what it says is refused', async (t) => {
  for (const [headers, error] of [
    [{ 'lockstep-key': '' }, 'lockstep-key is missing or empty'],
    [{ 'lockstep-key-action': 'remove' }, 'lockstep-key is missing or empty'],
    [{ 'lockstep-key': 'é'.repeat(128) }, 'bad lockstep-key'],
    [{ ...key, destination: '/topic/a' }, 'is a topic'],
    [{ ttl: '5', ...key, destination: '/topic/a' }, 'is a topic'],
    [{ ...key, 'x-queue-type': 'stream' }, 'is a stream'],
    [action('drop'), 'bad lockstep-key-action'],
    [{ ...key, destination: '/queue/a,/queue/b' }, 'several destinations'],
    [{ ...action('ask'), transaction: 't' }, 'ask in a transaction'],
    [{ ...action('remove'), AMQ_SCHEDULED_DELAY: '1' }, 'remove with a delay'],
  ] as const)
    t.match(sent(headers), error, JSON.stringify(headers));
});
