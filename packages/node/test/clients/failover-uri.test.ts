import type { Address } from '@lockstep/kernel';
import t from 'tap';

import { listenerUris, advertisedAddress, failoverUri } from '../../src/clients/failover-uri.ts';
import type { ListenerKind } from '../../src/assembly/node-options.ts';

t.test('clients are told the advertised address of a listener, or its bound address without wildcards', (t) => {
  const bound = { host: '10.0.0.1', port: 61613 };
  t.same(advertisedAddress(bound, null, 'mx'), bound, 'the bound address');
  t.same(
    advertisedAddress({ host: '0.0.0.0', port: 7 }, null, 'mx'),
    { host: 'mx', port: 7 },
    'the name of the machine replaces a wildcard',
  );
  t.same(advertisedAddress({ host: '::', port: 7 }, null, 'mx'), { host: 'mx', port: 7 });
  const advertise = { host: 'broker.example', port: 1 };
  t.same(advertisedAddress({ host: '0.0.0.0', port: 7 }, advertise, 'mx'), advertise, 'the configured address');
  t.end();
});

const listener = (kind: ListenerKind, port: number, host = 'a'): { kind: ListenerKind; advertised: Address } => ({
  kind,
  advertised: { host, port },
});

t.test('the failover URI lists the listeners of one kind, those of this node first', (t) => {
  const own = listenerUris([
    listener('stomp', 1),
    listener('wss', 2),
    listener('stomp', 3),
    listener('stomps', 4),
    listener('ws', 5, '::1'),
  ]);
  const others = [null, '', listenerUris([listener('wss', 7, 'b'), listener('stomp', 6, 'b')])];
  t.equal(failoverUri({ kind: 'stomp' }, own, others), 'failover:(tcp://a:1,tcp://a:3,tcp://b:6)');
  t.equal(failoverUri({ kind: 'stomps' }, own, others), 'failover:(ssl://a:4)');
  t.equal(failoverUri({ kind: 'ws' }, own, others), 'failover:(ws://[::1]:5)');
  t.equal(failoverUri({ kind: 'wss' }, own, others), 'failover:(wss://a:2,wss://b:7)');
  t.equal(failoverUri({ kind: 'ws' }, '', others), '', 'no node has such a listener');
  t.end();
});

t.test('listeners above the length limit are left out of the list for other members', (t) => {
  const long = listener('stomp', 1, 'x'.repeat(200));
  t.equal(listenerUris([long, long, listener('ws', 2)]), `tcp://${'x'.repeat(200)}:1,ws://a:2`);
  t.end();
});

t.test('the failover URI has only the listeners of one network', (t) => {
  const [own, other] = ['a', 'b'].map((node, i) =>
    listenerUris([listener('stomp', 1, node), { ...listener('stomp', 10 + i, '127.0.0.1'), network: 'host' }]),
  );
  const uriIn = (network?: string): string => failoverUri({ kind: 'stomp', network }, own!, [other!]);
  t.equal(uriIn(), 'failover:(tcp://a:1,tcp://b:1)');
  t.equal(uriIn('host'), 'failover:(tcp://127.0.0.1:10,tcp://127.0.0.1:11)');
  t.equal(uriIn('ho'), '');
  t.end();
});

t.test('STOMP clients are not told the listeners for OpenWire', async (t) => {
  t.equal(listenerUris([listener('openwire', 1), listener('stomp', 2), listener('openwires', 3)]), 'tcp://a:2');
});
