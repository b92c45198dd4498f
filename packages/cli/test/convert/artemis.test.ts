import { pbkdf2Sync } from 'node:crypto';

import t from 'tap';

import { DestinationPolicies } from '@lockstep/node';
import { parsePasswordHash, ScryptHasher } from '@lockstep/security';

import { convertTexts } from './converted.ts';

const xml = (inner: string): string =>
  `<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">${inner}</core></configuration>`;
const setting = (
  match: string,
  roles: string,
  types = 'send consume browse createAddress createDurableQueue createNonDurableQueue',
): string =>
  `<security-setting match="${match}">${types
    .split(' ')
    .map((type) => `<permission type="${type}" roles="${roles}"/>`)
    .join('')}</security-setting>`;
const bootstrap =
  '<broker xmlns="http://activemq.apache.org/schema"><jaas-security domain="mq"/><server configuration="file:/etc/broker.xml"/></broker>';
const salt = Buffer.alloc(32, 7);
const hash = pbkdf2Sync('sécret', salt, 1024, 64, 'sha1').toString('hex').toUpperCase();
const logins = {
  'bootstrap.xml': bootstrap,
  'login.config': `mq { org.apache.activemq.artemis.spi.core.security.jaas.PropertiesLoginModule required
    org.apache.activemq.jaas.properties.user="u.properties" org.apache.activemq.jaas.properties.role="r.properties"; };`,
  'u.properties': `ann = ENC(1024:${salt.toString('hex')}:${hash})\nbob = hunter2\n`,
  'r.properties': 'amq = ann\nshop = bob\n',
};

t.test('users keep their hashes, and the most specific security setting applies alone', async (t) => {
  const settings = setting('#', 'amq') + setting('orders.#', 'shop') + setting('orders.*', 'amq', 'send consume');
  const {
    may,
    node,
    report,
    settings: { security },
  } = await convertTexts(t, {
    ...logins,
    'broker.xml': xml(`<security-settings>${settings}</security-settings>
      <acceptors><acceptor name="a">tcp://0.0.0.0:61700?protocols=CORE,STOMP</acceptor><acceptor name="b">tcp://0.0.0.0:5672?protocols=AMQP;keyStorePassword=hunter2</acceptor></acceptors>
      <addresses><address name="orders.new"><anycast><queue name="orders.new"/></anycast></address></addresses>`),
  });
  t.same(node['listeners'], [{ stomp: '0.0.0.0:61700' }]);
  const names = [
    '/queue/a',
    '/topic/a',
    '/queue/orders',
    '/queue/orders.new',
    '/queue/orders.other',
    '/topic/orders.new',
    '/queue/orders.a.b',
  ];
  t.same(
    names.filter((name) => may('ann', 'read', name)),
    ['/queue/a', '/topic/a', '/queue/orders.new'],
  );
  t.same(
    names.filter((name) => may('bob', 'write', name)),
    ['/queue/orders', '/queue/orders.a.b'],
  );
  const stored = parsePasswordHash(security.users.find(({ name }) => name === 'ann')!.password!)!;
  const matches = (password: string): Promise<boolean> =>
    new Promise((resolve) => new ScryptHasher().matches(password, stored, resolve));
  t.same([await matches('sécret'), await matches('secret')], [true, false]);
  t.notMatch(report, new RegExp(`hunter2|${hash}`));
});

t.test('address settings inherit from less specific ones, and multicast queues collect their topics', async (t) => {
  const { settings } = await convertTexts(t, {
    'broker.xml': xml(`<security-enabled>false</security-enabled><address-settings>
      <address-setting match="work.*"><max-delivery-attempts>3</max-delivery-attempts><redelivery-delay>50</redelivery-delay>
        <redelivery-delay-multiplier>2</redelivery-delay-multiplier></address-setting>
      <address-setting match="work.#"><dead-letter-address>DLA</dead-letter-address><max-delivery-attempts>-1</max-delivery-attempts>
        <address-full-policy>FAIL</address-full-policy><max-size-bytes>1M</max-size-bytes></address-setting></address-settings>
      <addresses><address name="news"><multicast><queue name="eu"><filter string="n = 1"/></queue></multicast></address></addresses>`),
  });
  const policies = new DestinationPolicies(settings.destinations);
  const inherited = { deadLetterQueue: '/queue/DLA', bytesMax: 2 ** 20, whenFull: 'reject' };
  t.match(policies.policyOf('/queue/work.a'), { ...inherited, maxDeliveries: 3, redeliveryDelayMaxMs: 500 });
  t.match(policies.policyOf('/queue/work.a.b'), { ...inherited, maxDeliveries: Infinity });
  t.match(policies.policyOf('/queue/other'), { maxDeliveries: 10, deadLetterQueue: null });
  t.same(policies.collectors, [{ queue: '/queue/news::eu', topic: '/topic/news', selector: 'n = 1' }]);
});

t.test('bootstrap.xml alone is refused', async (t) => {
  await t.rejects(convertTexts(t, { 'bootstrap.xml': bootstrap }), { message: /^exit 2: .*name its broker\.xml/ });
});

t.test('a security setting that no pattern expresses closes all destinations', async (t) => {
  const settings = `<security-settings>${setting('#', 'amq')}${setting('#.secret', 'nobody')}</security-settings>`;
  const { may } = await convertTexts(t, { ...logins, 'broker.xml': xml(settings) });
  t.notOk(may('ann', 'read', '/queue/a.secret'));
});
