import t from 'tap';

import { connect } from '../src/index.ts';
import { ClientBench } from './support.ts';

t.test('connect rejects wrong arguments, and the message names the valid ones', async (t) => {
  const refused = async (args: unknown[], code: string, message: RegExp): Promise<void> => {
    await t.rejects((connect as (...all: unknown[]) => Promise<unknown>)(...args), { code, message });
  };
  await refused([undefined], 'bad-uri', /must be a string, not undefined$/);
  await refused(['tcp://127.0.0.1', null], 'misuse', /^connect: the options must be an object, not null$/);
  const names = /^connect: there is no option 'username'; the options are login, passcode, host, .*onClosed$/;
  await refused(['tcp://127.0.0.1', { username: 'ann' }], 'misuse', names);
  await refused(['ssl://127.0.0.1', { tls: { pfx: '' } }], 'misuse', /^tls: there is no option 'pfx'.* ca, cert, key$/);
  await refused(['tcp://127.0.0.1', { onClosed: 'log' }], 'misuse', /^connect: onClosed must be a function, not a str/);
  await refused(['tcp://127.0.0.1', { connectTimeoutMs: NaN }], 'misuse', /^connect: connectTimeoutMs .*, not NaN$/);
  await refused(['tcp://127.0.0.1', { heartBeatMs: -1 }], 'misuse', /^connect: heartBeatMs must be .*, not -1$/);
  await refused(['tcp://127.0.0.1', { signal: new AbortController() }], 'misuse', /^connect: signal must be an Abort/);
});

t.test('a call with a wrong argument rejects, and the connection stays open', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect('tcp://one:61613');
  const any = client as unknown as Record<
    'send' | 'sendAll' | 'subscribe' | 'read' | 'work' | 'request',
    (...all: unknown[]) => Promise<unknown>
  >;
  const refused = async (work: Promise<unknown>, message: RegExp): Promise<void> => {
    await t.rejects(work, { name: 'StompClientError', code: 'misuse', message });
  };
  await refused(any.send('/queue/a', new Map()), /^send: the body must be .*, not an object of the class Map$/);
  await refused(any.send('/queue/a', { id: 1n }), /^send: the body cannot be written as JSON: .*BigInt/);
  await refused(any.send('/queue/a', 'x', { delayMs: '5' }), /^send: delayMs must be a number of milliseconds/);
  await refused(any.send('/queue/a', undefined), /^send: the body must be a string, .*, not undefined$/);
  await refused(any.send(undefined, 'x'), /^send: the destination must be .*, not undefined$/);
  await refused(any.send('/queue/a', 'x', { persistent: false }), /no option 'persistent'.* headers, duplicateId/);
  const absent = { headers: { 'correlation-id': undefined } };
  await refused(any.send('/queue/a', 'x', absent), /^header 'correlation-id': the value must be .*, not undefined$/);
  await refused(any.sendAll('/queue/a', [{ id: 1 }]), /^sendAll: a message has no body; send an object as/);
  await refused(any.sendAll('/queue/a', undefined), /^sendAll: the messages must be an array/);
  await refused(any.sendAll('/queue/a', ['x'], { window: 0 }), /^sendAll: window must be at least 1, not 0$/);
  await refused(any.subscribe(''), /^subscribe: the destination must be .*, not an empty one$/);
  await refused(any.subscribe('/queue/a', { selector: 'x' }), /^subscribe: there is no option 'selector'/);
  await refused(any.work('/queue/a', { concurrency: 2 }), /^work: the handler must be a function$/);
  await refused(any.work('/queue/a', String, { attempts: 1, concurrency: 0 }), /^work: concurrency must be a whole/);
  await refused(any.work('/queue/a', String, { attempts: 0 }), /^work: attempts must be a whole number of at least 1/);
  await refused(any.work('/queue/a', String, { onError: 'log' }), /^work: onError must be a function/);
  await refused(any.read('/queue/a', { ack: 'auto' }), /^read: there is no option 'ack'/);
  await refused(any.request('/queue/a', 'x', { timeoutMs: 0 }), /^request: timeoutMs must be .* at least 1, not 0$/);
  await refused(
    any.request('/queue/a', 'x', { headers: { 'duplicate-id': 1 } }),
    /leave out the header 'duplicate-id'/,
  );
  t.throws(() => client.begin().send('/queue/a', 7 as never), { code: 'misuse', message: /not a number$/ });
  await bench.run(() => client.send('/queue/a', 'fine'));
  t.same(one.said, ['CONNECT', 'SEND /queue/a fine']);
});
