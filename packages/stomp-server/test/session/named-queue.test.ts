import t from 'tap';
import { fullAccess } from '@lockstep/core';
import { errorOf, SessionBench } from './support.ts';

const named = { id: 's', destination: '/topic/sales.eu', 'x-queue-name': 'billing' };

function collecting(): SessionBench {
  const bench = SessionBench.connected('1.2');
  bench.policy = { subscribedTopics: ['/topic/sales.>'] };
  return bench;
}

t.test('x-queue-name consumes the collecting queue, which no header declares or deletes', async (t) => {
  for (const headers of [{}, { durable: 'true', 'auto-delete': 'false' }, { 'auto-delete': 'true' }]) {
    const bench = collecting().client('SUBSCRIBE', { ...named, ...headers });
    t.match(bench.requests(), [{ type: 'subscribe', destination: '/queue/billing', options: null }]);
    bench
      .deliver({ destination: '/queue/billing', topic: '/topic/sales.us' })
      .deliver({ destination: '/queue/billing' });
    t.match(bench.written(), [/^destination:\/topic\/sales.us$/m, /^destination:\/queue\/billing$/m]);
    bench.requests();
    t.same(bench.client('UNSUBSCRIBE', { ...named, durable: 'true' }).asked(), ['unsubscribe 1']);
  }
  const released = SessionBench.connected('1.2').client('SUBSCRIBE', named);
  t.match(released.requests(), [{ destination: '/topic/sales.eu', options: { durableName: '~~.billing.sales.eu' } }]);
});

t.test('it needs a topic of the queue, and the permission for the queue alone', async (t) => {
  const errorFor = (forbidden: string, destination = named.destination): string | undefined => {
    const bench = collecting();
    const denies = (_: unknown, name: string | null) =>
      name === forbidden ? ({ permission: 'read', destination: name } as const) : null;
    bench.session.context.access = { ...fullAccess, denies };
    return errorOf(bench.client('SUBSCRIBE', { ...named, destination }).written());
  };
  t.equal(errorFor(named.destination), undefined);
  t.match(errorFor('/queue/billing'), '/queue/billing');
  t.match(errorFor('', '/topic/>'), 'does not collect /topic/>');
  t.equal(errorFor('/queue/billing', '/topic/>'), errorFor('/queue/billing'));
});

t.test('a name without topics is a subscription, and needs the permission for the queue, too', async (t) => {
  const subscribe = (name: string): SessionBench => {
    const bench = SessionBench.connected('1.2');
    bench.policy = { subscribedTopics: [] };
    const denies = (_: unknown, asked: string | null) =>
      asked === '/queue/billing' ? ({ permission: 'read', destination: asked } as const) : null;
    bench.session.context.access = { ...fullAccess, denies };
    return bench.client('SUBSCRIBE', { ...named, 'x-queue-name': name });
  };
  t.match(subscribe('own').requests(), [{ options: { durableName: '~~.own.sales.eu' } }]);
  t.match(errorOf(subscribe('billing').written()), '/queue/billing');
});
