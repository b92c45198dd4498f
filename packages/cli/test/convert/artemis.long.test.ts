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
const toDoIn = (report: string): string => report.split(/^## /m).find((one) => one.startsWith('To do')) ?? '';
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
  const inherited = { deadLetterQueue: '/queue/DLA', maxBytes: 2 ** 20, whenFull: 'reject' };
  t.match(policies.policyOf('/queue/work.a'), { ...inherited, maxDeliveries: 3, redeliveryDelayMax: 500 });
  t.match(policies.policyOf('/queue/work.a.b'), { ...inherited, maxDeliveries: Infinity });
  t.match(policies.policyOf('/queue/other'), { maxDeliveries: 10, deadLetterQueue: null });
  t.same(policies.collectors, [{ queue: '/queue/news::eu', topic: '/topic/news', selector: 'n = 1' }]);
});

const open = xml(`<security-settings>${setting('#', 'amq,shop')}</security-settings>`);

t.test('broker.properties next to broker.xml changes its security settings, and enables them', async (t) => {
  const properties = [
    'securityEnabled=true',
    'securityRoles."pay.#".amq.send=true',
    ...['createAddress', 'createDurableQueue'].map((type) => `securityRoles."pay.#".amq.${type}=yes`),
    'securityRoles.#.shop.consume=false',
    'securityRoles.gone=-',
  ];
  const settings = setting('#', 'amq') + setting('gone', 'nobody') + '<role-mapping from="shop" to="amq"/>';
  const inner = `<security-enabled>false</security-enabled><security-settings>${settings}</security-settings>`;
  const files = { ...logins, 'broker.xml': xml(inner), 'broker.properties': properties.join('\r\n') };
  const { may, report } = await convertTexts(t, files, '', [], ['broker.xml']);
  const rightsOf = (user: string): readonly string[] =>
    (['read', 'write'] as const).flatMap((action) =>
      ['a', 'pay.in', 'gone'].filter((name) => may(user, action, `/queue/${name}`)).map((name) => `${action} ${name}`),
    );
  t.same(rightsOf('ann'), ['read a', 'read gone', 'write a', 'write pay.in', 'write gone']);
  t.same(rightsOf('bob'), ['write a', 'write gone']);
  t.match(report, /broker\.properties:2 `securityRoles/);
});

t.test('properties change address settings, queues and acceptors', async (t) => {
  const { settings, node, report } = await convertTexts(t, {
    'broker.xml': xml(`<security-enabled>false</security-enabled><acceptors>
      <acceptor name="a">tcp://0.0.0.0:61700?protocols=STOMP</acceptor><acceptor name="b">tcp://0.0.0.0:61701</acceptor></acceptors>`),
    'more.properties': `key.surround=$$
      addressSettings.$$work.#$$.maxDeliveryAttempts=3
      addressConfigurations.news.queueConfigs.eu.filterString=n = 1
      addressConfigurations.jobs.queueConfigs.jobs.routingType=ANYCAST
      acceptorConfigurations.a.params.host=127.0.0.1
      acceptorConfigurations.a.params.keyStorePassword=hunter2;hunter2
      acceptorConfigurations.b=-
      AMQPConnections.far.password=hunter2`,
  });
  const policies = new DestinationPolicies(settings.destinations);
  t.equal(policies.policyOf('/queue/work.a').maxDeliveries, 3);
  t.same(policies.collectors, [{ queue: '/queue/news::eu', topic: '/topic/news', selector: 'n = 1' }]);
  t.same(node['listeners'], [{ stomp: '127.0.0.1:61700', anonymous: true }]);
  t.match(toDoIn(report), 'AMQPConnections.far.password');
  t.notMatch(report, 'hunter2');
});

const part = (inner: string): string => inner.replace(/^<([\w-]+)/, '<$1 xmlns="urn:activemq:core"');
const include = '<xi:include xmlns:xi="http://www.w3.org/2001/XInclude" href="${artemis.instance}/etc/part.xml"/>';
const otherSources: Readonly<Record<string, Record<string, string>>> = {
  JSON: { 'roles.json': '{ "securityRoles": { "pay.#": { "amq": { "send": true } } } }' },
  'an option of Java': {
    'artemis.profile': `# -Dbrokerconfig.securityEnabled=false\nJAVA_ARGS="-Xmx2G -Dbrokerconfig.securityRoles.\\"pay.#\\".amq.send=true"`,
  },
  'a file that the profile names': {
    'artemis.profile': 'JAVA_ARGS="$JAVA_ARGS -Dbroker.properties=/opt/mq/etc/own.cfg"',
    'own.cfg': 'securityRoles."pay.#".amq.send=true',
  },
  'an included file': {
    'broker.xml': xml(`<security-settings>${setting('#', 'shop')}${include}</security-settings>`),
    'part.xml': part(setting('pay.#', 'amq')),
  },
};
for (const [name, files] of Object.entries(otherSources)) {
  t.test(`security settings also come from ${name}`, async (t) => {
    const { may } = await convertTexts(t, { ...logins, 'broker.xml': open, ...files });
    t.same([may('bob', 'read', '/queue/a'), may('bob', 'read', '/queue/pay.in')], [true, false]);
  });
}

const unknownSources: Readonly<Record<string, Record<string, string>>> = {
  'a value from the environment': { 'broker.properties': 'securityRoles.pay.shop.consume=${MAY}' },
  'a key from the environment': { 'broker.properties': 'securityRoles.${QUEUE}.amq.consume=true' },
  'another login module': { 'broker.properties': 'jaasConfigs.mq.modules.a.loginModuleClass=Own' },
  'a missing file of the profile': {
    'broker.xml': xml('<security-enabled>false</security-enabled>'),
    'artemis.profile': 'JAVA_ARGS=-Dbroker.properties=/opt/own.cfg',
  },
  'a missing included file': { 'broker.xml': open.replace('</core>', `${include}</core>`) },
};
for (const [name, files] of Object.entries(unknownSources)) {
  t.test(`${name} closes all destinations, and the report says so`, async (t) => {
    const { may, report, node } = await convertTexts(t, { ...logins, 'broker.xml': open, ...files });
    t.notOk(may('bob', 'read', '/queue/a'));
    t.notMatch(JSON.stringify(node['listeners']), 'anonymous');
    t.match(toDoIn(report), /may restrict access.*nobody may read or write/);
  });
}

t.test('a limit of the disk, and a file that is not understood, are to do', async (t) => {
  const { report } = await convertTexts(t, {
    'broker.xml': xml('<max-disk-usage>50</max-disk-usage>'),
    'management.xml': '<management-context/>',
  });
  t.match(toDoIn(report), /max-disk-usage="50"`\n.*journal\.hardLimitBytes/);
  t.match(toDoIn(report), /- management\.xml\n.*not understood/);
});

t.test('the differences that depend on clients are converted, or listed once', async (t) => {
  const rabbit = (version: string): string =>
    JSON.stringify({ rabbit_version: version, queues: ['/', 'shop'].map((vhost) => ({ name: 'a', vhost })) });
  const brokers = [
    [{ 'broker.xml': open }, '128MiB', ['x-message-ttl', 'same `client-id`']],
    [{ 'activemq.xml': '<broker/>' }, '100MiB', ['x-message-ttl', 'higher `priority`']],
    [{ 'old.json': rabbit('3.12.1') }, '128MiB', ['x-message-ttl', 'same `client-id`', 'higher `priority`']],
    [{ 'new.json': rabbit('4.2.0') }, undefined, []],
  ] as const;
  for (const [files, bodyBytes, differences] of brokers) {
    const { report, node } = await convertTexts(t, files);
    t.same(node['limits'], bodyBytes && { bodyBytes, transactionBytes: `${Number.parseInt(bodyBytes) + 1}MiB` });
    for (const text of differences) t.equal(toDoIn(report).split(text).length, 2, text);
  }
});

t.test('properties in invalid JSON are refused', async (t) => {
  const files = { 'broker.xml': open, 'roles.json': '{ "securityEnabled": true, }' };
  await t.rejects(convertTexts(t, files), { message: /^exit 2: .*roles\.json: not valid JSON/ });
});

t.test('bootstrap.xml alone is refused', async (t) => {
  await t.rejects(convertTexts(t, { 'bootstrap.xml': bootstrap }), { message: /^exit 2: .*name its broker\.xml/ });
});

t.test('a security setting that no pattern expresses closes all destinations', async (t) => {
  const settings = `<security-settings>${setting('#', 'amq')}${setting('#.secret', 'nobody')}</security-settings>`;
  const { may } = await convertTexts(t, { ...logins, 'broker.xml': xml(settings) });
  t.notOk(may('ann', 'read', '/queue/a.secret'));
});
