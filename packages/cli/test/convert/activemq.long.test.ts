import t from 'tap';

import { convertTexts } from './converted.ts';

const xml = (inner: string, beans = ''): string =>
  `<beans xmlns:amq="http://activemq.apache.org/schema/core">${beans}<!-- <plugins/> -->\n<amq:broker>${inner}</amq:broker></beans>`;
const connector = (uri: string): string =>
  `<transportConnectors><transportConnector uri="${uri}"/></transportConnectors>`;
const withDefaults = (entries: readonly object[]): readonly object[] =>
  entries.map((entry) => ({ maxDeliveries: 1, countLostConnections: false, ...entry }));
const ann = (password: string): string =>
  `<simpleAuthenticationPlugin><users><authenticationUser username="ann" password="${password}" groups="ops"/></users></simpleAuthenticationPlugin>`;

t.test('limits, policies and virtual destinations are converted, with a BOM and CRLF', async (t) => {
  const text = xml(`${connector('stomp+nio://0.0.0.0:${port:61700}?wireFormat.maxFrameSize=104857600')}
    <systemUsage><systemUsage><storeUsage><storeUsage limit="8 gb"/></storeUsage></systemUsage></systemUsage>
    <policyEntry queue=">" memoryLimit="1mb" madeUp="7"><individualDeadLetterStrategy queuePrefix="DLQ."/></policyEntry>
    <policyEntry queue="a"><individualDeadLetterStrategy processExpired="false"/></policyEntry>
    <policyEntry queue="plain.>"/>
    <policyEntry topic=">"><constantPendingMessageLimitStrategy limit="1000"/></policyEntry>
    <compositeTopic name="t"><forwardTo><filteredDestination queue="a" selector="n > 1"/></forwardTo></compositeTopic>
    <networkConnector name="far" uri="static:(tcp://far.example:61616)" password="hunter2"/>`);
  const { node, document, report } = await convertTexts(t, {
    'activemq.xml': `\ufeff${text.replaceAll('\n', '\r\n')}`,
  });
  t.match(node, {
    listeners: [{ stomp: '0.0.0.0:61700', anonymous: true }],
    limits: { bodyBytes: '100MiB', transactionBytes: '101MiB' },
    journal: { hardLimitBytes: '8GiB' },
  });
  t.same(
    document['destinations'],
    withDefaults([
      {
        match: '/queue/a',
        deadLetterQueue: '/queue/ActiveMQ.DLQ.Queue.a',
        expired: 'discard',
        topics: ['/topic/t'],
        selector: 'n > 1',
      },
      { match: '/queue/Consumer.*.VirtualTopic.>', deadLetter: 'individual', collectVirtualTopic: true },
      { match: '/queue/plain.>' },
      { match: '/queue/>', deadLetter: 'individual' },
      { match: '/topic/>', slowSubscriber: 'drop-oldest' },
    ]),
  );
  t.match(document['links'], { length: 1, 0: { drain: ['/queue/>'], exclude: ['/topic/VirtualTopic.>', '/topic/t'] } });
  for (const part of [/activemq\.xml:4 .*memoryLimit="1mb"`\n.*no equivalent/, /madeUp="7"/, /as a comment: far/])
    t.match(report, part);
  t.notMatch(report, 'hunter2');
});

t.test('with users and JMS clients, every user can still recover the XA branches of the others', async (t) => {
  const convert = async (uri: string, plugins: string) =>
    convertTexts(t, { 'activemq.xml': xml(`${connector(uri)}<plugins>${plugins}</plugins>`) });
  const { settings, report } = await convert('tcp://0.0.0.0:61616', ann('secret'));
  t.same(settings.security.xaRecovery, { groups: ['*'] });
  t.match(report, 'xaRecovery');
  t.equal((await convert('stomp://0.0.0.0:61613', ann('secret'))).document['xaRecovery'], undefined);
});

t.test('JAAS users keep their groups, and guests get only the rights of their group', async (t) => {
  const entries =
    '<authorizationEntry queue="a.>" read="ops" admin="*"/><authorizationEntry queue="*.b" read="guests" write="anonymous" admin="*"/>';
  const { may, report } = await convertTexts(t, {
    'activemq.xml': xml(
      `<plugins><jaasAuthenticationPlugin configuration="mq"/><authorizationPlugin><map><authorizationMap>${entries}</authorizationMap></map></authorizationPlugin></plugins>`,
    ),
    'login.config': `/* { */ mq { org.apache.activemq.jaas.PropertiesLoginModule sufficient org.apache.activemq.jaas.properties.user="u.properties";
      org.apache.activemq.jaas.GuestLoginModule sufficient; };`,
    'u.properties': '# users\nann = hunter2\n',
    'groups.properties': 'ops=bob, ann\n',
  });
  t.same([may('ann', 'read', '/queue/a.b'), may('', 'read', '/queue/a.b')], [true, true]);
  t.same(
    [may('ann', 'read', '/queue/c.b'), may('', 'read', '/queue/a.c'), may('', 'write', '/queue/a.b')],
    [false, false, false],
  );
  t.notMatch(report, 'hunter2');
});

t.test('what cannot be converted stays closed', async (t) => {
  const convert = async (inner: string): ReturnType<typeof convertTexts> =>
    convertTexts(t, { 'activemq.xml': xml(inner) });
  for (const password of ['${secret:admin}', 'ENC(abc)']) {
    t.match(
      (await convert(`<plugins>${ann(password)}</plugins>`)).settings.security.users[1],
      { name: 'ann', password: null },
      password,
    );
  }
  t.ok((await convert(`<plugins>${ann('a')}</plugins>`)).may('ann', 'read', '/queue/a'));
  for (const plugin of [
    '<authorizationPlugin><map><cachedLDAPAuthorizationMap/></map></authorizationPlugin>',
    '<bean class="org.example.AclPlugin"/>',
  ]) {
    t.notOk((await convert(`<plugins>${ann('a')}${plugin}</plugins>`)).may('ann', 'read', '/queue/a'), plugin);
  }
  const { node, report } = await convert(
    `${connector('stomp+ssl://0.0.0.0:61612?needClientAuth=true')}<sslContext keyStore="file:b.ks"/>`,
  );
  t.same(node['listeners'], [{ stomp: '127.0.0.1:61613' }]);
  t.match(report, 'keytool -importkeystore -srckeystore b.ks');
});

t.test('OpenWire connectors become listeners, and the report names what JMS clients would miss', async (t) => {
  const plugin =
    '<plugins><redeliveryPlugin><redeliveryPolicy queue="a" maximumRedeliveries="4" redeliveryDelay="5000"/></redeliveryPlugin></plugins>';
  const uris = ['tcp://0.0.0.0:61616', 'nio+ssl://0.0.0.0:61617', 'stomp://0.0.0.0:61700', 'amqp://0.0.0.0:5672'];
  const files = { 'activemq.xml': xml(uris.map(connector).join('') + plugin) };
  const { node, document, report } = await convertTexts(t, files);
  t.same(node['listeners'], [
    { openwire: '0.0.0.0:61616', anonymous: true },
    { stomp: '0.0.0.0:61700', anonymous: true },
  ]);
  t.match(document['links'], [{ name: 'old', uri: 'tcp://activemq.example:61700' }], 'the link speaks STOMP');
  t.match(report, 'The listener `openwires: 0.0.0.0:61617`. It is a comment');
  t.match(report, '- Blob messages');
  t.match(report, 'convert with --no-link');
  t.match(report, 'jms.redeliveryPolicy.maximumRedeliveries=4&jms.redeliveryPolicy.redeliveryDelay=5000`');
});

t.test('the report has one task for temporary destinations, and warns of the names in a certificate', async (t) => {
  const name = 'tempDestinationAuthorizationEntry';
  const map = `<authorizationMap><${name}><${name} read="ops" write="ops" admin="ops"/></${name}></authorizationMap>`;
  const plugins = `<plugins>${ann('secret')}<authorizationPlugin><map>${map}</map></authorizationPlugin></plugins>`;
  const { report } = await convertTexts(t, { 'activemq.xml': xml(plugins + connector('ssl://0.0.0.0:61617')) });
  t.equal(report.match(/Every user may create temporary destinations/g)?.length, 1);
  t.match(report, 'a certificate names the host in their address');
});

t.test('an auto connector keeps STOMP and OpenWire, as far as it has had them', async (t) => {
  const uris = ['', '?auto.protocols=default,stomp', '?auto.protocols=default', '?auto.protocols=stomp'].map(
    (query, i) => `auto+nio://0.0.0.0:${61_700 + i}${query}`,
  );
  const { settings, report } = await convertTexts(t, { 'activemq.xml': xml(uris.map(connector).join('')) });
  t.same(
    settings.listeners.map(({ kind, detectOpenWire }) => `${kind} ${detectOpenWire === true}`),
    ['stomp true', 'stomp true', 'openwire false', 'stomp false'],
  );
  t.equal(report.match(/Clients that speak AMQP or MQTT/g)?.length, 1);
  t.equal(settings.limits.bodyBytes, 128 * 1024 * 1024, 'OpenWire has had no limit');
});

t.test('a broker with only JMS clients keeps a STOMP listener on loopback, and needs no link', async (t) => {
  const files = { 'activemq.xml': xml(connector('tcp://0.0.0.0:61613')) };
  const { node, document, report } = await convertTexts(t, files, '', ['--no-link']);
  t.match(node['listeners'], [{ stomp: '127.0.0.1:61612' }, { openwire: '0.0.0.0:61613' }]);
  t.equal(document['links'], undefined);
  t.notMatch(report, /link `old`|--no-link/);
  await t.rejects(convertTexts(t, files, '', ['--no-link', '--from', 'tcp://a:1']), {
    message: /^exit 2: .*--no-link/,
  });
});

t.test('the report for a broker without OpenWire does not speak of JMS', async (t) => {
  const { report } = await convertTexts(t, { 'activemq.xml': xml(connector('stomp://0.0.0.0:61613')) });
  t.notMatch(report, 'JMS clients');
});

t.test('bad input gets a refusal, and nothing is written', async (t) => {
  const refused = (text: string, reason: RegExp): Promise<unknown> =>
    t.rejects(convertTexts(t, { 'activemq.xml': text }), { message: reason });
  await refused(`<!DOCTYPE beans [<!ENTITY a "b">]>${xml('')}`, /^exit 2: .*declares an entity/);
  await refused(xml('<a>'), /^exit 2: .*activemq\.xml:2: not valid XML/);
  await refused(xml('<a>'.repeat(100) + '</a>'.repeat(100)), /^exit 2: .*nested too deeply/);
  await refused(xml(' '.repeat(16 * 1024 * 1024)), /^exit 2: .*larger than 16 MiB/);
  await refused('<beans/>', /^exit 2: .*no <broker> element/);
});

t.test('queues of virtual topics collect without a consumer where ActiveMQ fills them', async (t) => {
  const queue = '/queue/Consumer.A.VirtualTopic.X';
  const declared = '<destinations><queue physicalName="Consumer.A.VirtualTopic.X"/></destinations>';
  const entriesOf = async (inner: string): Promise<unknown> =>
    (await convertTexts(t, { 'activemq.xml': xml(connector('stomp://127.0.0.1:61613') + declared + inner) })).document[
      'destinations'
    ];
  t.same(await entriesOf(''), [
    ...withDefaults([
      { match: '/queue/Consumer.*.VirtualTopic.>', collectVirtualTopic: true },
      { match: '/queue/>' },
      { match: '/topic/>' },
    ]),
    { match: queue, topics: ['/topic/VirtualTopic.X'] },
  ]);
  const selecting = '<destinationInterceptors><virtualTopic selectorAware="true"/></destinationInterceptors>';
  t.notMatch(JSON.stringify((await entriesOf(selecting)) ?? []), 'collectVirtualTopic');
});

const todoOf = (report: string): string => report.slice(0, report.indexOf('## Converted'));

t.test('the stock file admits all web pages, keeps the guard for the disk, and has no false tasks', async (t) => {
  const cursors =
    '<pendingQueuePolicy><fileQueueCursor/></pendingQueuePolicy><pendingSubscriberPolicy><vmCursor/></pendingSubscriberPolicy>';
  const { node, report } = await convertTexts(t, {
    'activemq.xml': xml(
      `${connector('ws://0.0.0.0:61614')}<storeUsage limit="100 gb"/><policyEntry queue=">">${cursors}</policyEntry><destinationPolicy/>`,
    ),
  });
  t.same(node['listeners'], [{ ws: '0.0.0.0:61614', anonymous: true, origins: ['*'] }]);
  t.equal(node['journal'], undefined);
  t.notMatch(todoOf(report), /Cursor|destinationPolicy/);
});

t.test(
  'the link drains only what may be read, and the report names what keeps it from forwarding topics',
  async (t) => {
    const entry = '<authorizationEntry queue="orders" read="ops" write="ops" admin="ops"/>';
    const text = xml(
      `<plugins>${ann('a')}<authorizationPlugin><authorizationMap>${entry}</authorizationMap></authorizationPlugin></plugins>`,
    );
    for (const attribute of ['', ' advisorySupport="false"']) {
      const { document, report } = await convertTexts(t, {
        'activemq.xml': text.replace('<amq:broker', `$&${attribute}`),
      });
      t.match(document['links'], [{ drain: { length: 1, 0: '/queue/orders' } }]);
      t.match(todoOf(report), /give the link's user `read`/);
    }
  },
);

t.test('both delays of a redelivery are kept, or the report says which one is not', async (t) => {
  const convert = (first: number): ReturnType<typeof convertTexts> =>
    convertTexts(t, {
      'activemq.xml': xml(
        `<plugins><redeliveryPlugin><redeliveryPolicy queue="a" initialRedeliveryDelay="${first}" redeliveryDelay="5000"/></redeliveryPlugin></plugins>`,
      ),
    });
  t.match((await convert(2000)).document['destinations'], [
    { redeliveryDelay: 2000, redeliveryBackoff: 3, redeliveryDelayMax: 5000 },
  ]);
  const { document, report } = await convert(9000);
  t.match(document['destinations'], [{ redeliveryDelay: 5000 }]);
  t.match(todoOf(report), 'not 9000 ms');
});

t.test(
  'without advisories, the link sends the topics that its user may write; the audit trail is closed',
  async (t) => {
    const entries = ['topic="news.>" read="ops" write="ops"', 'topic=">" read="ops"']
      .map((attributes) => `<authorizationEntry ${attributes}/>`)
      .join('');
    const text = xml(
      `<plugins>${ann('a')}<authorizationPlugin><authorizationMap>${entries}</authorizationMap></authorizationPlugin></plugins>`,
    );
    const { document, report, may } = await convertTexts(t, {
      'activemq.xml': text.replace('<amq:broker', '$& advisorySupport="false"'),
    });
    t.match(document['links'], [{ static: { length: 1, 0: '/topic/news.>' } }]);
    t.match(todoOf(report), /For other topics, give it `write`/);
    const topics = [
      '>',
      'ActiveMQ.Advisory.Connection',
      'ActiveMQ.Advisory.Audit',
      'ActiveMQ.Advisory.>',
      'ActiveMQ.>',
    ];
    t.same(
      topics.map((name) => may('ann', 'read', `/topic/${name}`)),
      [true, false, false, false, false],
    );
  },
);
