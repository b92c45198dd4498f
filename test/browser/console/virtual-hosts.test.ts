import t from 'tap';

import { ask, connectToHost, hostSettings, startWithHosts } from '../../cluster/virtual-host-support.ts';
import { until } from '../../harness/until.ts';
import { OpenConsole, startBrowser } from './open-console.ts';

t.setTimeout(0);

const selectorOf = ({ page }: OpenConsole) => page.getByRole('combobox', { name: 'Virtual host' });
const rowsOf = ({ page }: OpenConsole, name: string) =>
  page.getByRole('table', { name, exact: true }).locator('tbody tr');

/** Waits for a row that matches. Its cells are separated by tabs. */
async function showsRow(opened: OpenConsole, table: string, pattern: RegExp): Promise<void> {
  let rows: readonly string[] = [];
  await until(`${pattern}`, async () =>
    (rows = await rowsOf(opened, table).allInnerTexts()).some((row) => pattern.test(row)),
  ).catch((cause: unknown) => {
    throw new Error(`${pattern} matches no row of ${JSON.stringify(rows)}`, { cause });
  });
}

t.test('the selector offers the hosts of the user, and the pages show only the selected one', async (t) => {
  const cluster = await startWithHosts(
    1,
    {
      users: [...hostSettings.users, { ...hostSettings.users[0], name: 'eve', groups: ['watchers'] }],
      permissions: [...hostSettings.permissions.slice(0, -1), { match: '>', admin: ['ops'], watch: ['watchers'] }],
      virtualHosts: [hostSettings.virtualHosts[0], { name: 'lab', groups: ['lab'], maxBytes: 8 }],
      destinations: [{ host: 'shop', match: '/queue/jobs', alarmAfter: '1s' }],
    },
    [],
    'journal: { hardLimitBytes: 1GiB }\n',
  );
  const browser = await startBrowser();
  t.teardown(async () => {
    await browser.close();
    await cluster.stop();
  });
  const node = cluster.nodes[0]!;
  await (await connectToHost(node, 'ann', 'shop')).send('/queue/orders', 'an order');
  await (await connectToHost(node, 'bob', 'lab')).send('/queue/samples', 'a sample');
  const logIn = async (user: string): Promise<OpenConsole> => {
    const opened = await OpenConsole.at(browser, node);
    await opened.page.getByLabel('User').fill(user);
    await opened.page.getByLabel('Passcode').fill('guest');
    await opened.press('Log in');
    await selectorOf(opened).waitFor();
    return opened;
  };
  const offered = (opened: OpenConsole) => selectorOf(opened).locator('option').allTextContents();

  const root = await logIn('root');
  t.same(await offered(root), ['/', 'shop', 'lab']);
  await root.go('queues');
  await selectorOf(root).selectOption('lab');
  await root.page.getByRole('link', { name: 'samples', exact: true }).waitFor();
  t.notMatch(await root.page.locator('main').innerText(), /orders/);
  t.same(await root.accessibilityProblems(), []);

  const ann = await logIn('ann');
  t.same(await offered(ann), ['shop']);
  await ann.page.getByRole('link', { name: 'orders', exact: true }).click();
  await ann.page.getByText('an order').waitFor();
  t.notMatch(await ann.page.getByRole('navigation').innerText(), /Nodes|Network|Users/);

  await t.test('a policy of the form makes streams, whose pages show messages, limits and readers', async (t) => {
    await root.go('policies');
    await root.press('Add a policy…');
    await root.page.locator('dialog summary').click();
    for (const [name, text] of Object.entries({ match: '/topic/room.>', host: 'shop', retainFor: '1h' }))
      await root.page.locator(`dialog [name=${name}]`).fill(text);
    await root.press('Show the effect');
    await root.page.locator('.review').waitFor();
    await root.confirm('Save');

    const client = await connectToHost(node, 'ann', 'shop');
    const slow = { 'x-stream-offset': 'first', ack: 'client', 'prefetch-count': '1' };
    for (const body of ['first', 'second', 'third']) {
      await client.send('/queue/log', `${body} line`, { 'x-queue-type': 'stream', 'x-max-age': '7D' });
      await client.send('/topic/room.a', `${body} word`);
    }
    const { page } = ann;
    await page.getByRole('link', { name: 'Queues', exact: true }).first().click();
    await page.getByRole('row', { name: /log/ }).getByText('stream').waitFor();
    for (const [destination, limit, body] of [
      ['/queue/log', '7 days', 'third line'],
      ['/topic/room.a', '1 hour', 'third word'],
    ] as const) {
      await client.subscribe(destination, slow);
      await page.goto(new URL(`#${destination}`, page.url()).href);
      await page.getByText(`This stream keeps at most ${limit}.`).waitFor();
      await page.getByText(body).waitFor();
      await page
        .getByRole('table', { name: `Readers of ${destination}` })
        .getByRole('cell', { name: '2', exact: true })
        .waitFor();
      t.same(await ann.accessibilityProblems(), []);
      await page.getByLabel('Show messages from this time').fill('2099-01-01T00:00');
      await page.getByText(body).waitFor({ state: 'detached' });
    }
  });

  await t.test('a stream with a reader is no problem, and no growing queue', async (t) => {
    const client = await connectToHost(node, 'ann', 'shop');
    await client.subscribe('/queue/clicks', { 'x-queue-type': 'stream', 'x-stream-offset': 'first' });
    await client.send('/queue/clicks', 'a click');
    await client.message('a click');
    await ann.page.getByRole('link', { name: 'Queues', exact: true }).click();
    await showsRow(ann, 'Queues', /^clicks.*\tlag 0\t1 reader$/);
    await showsRow(ann, 'Queues', /^log.*\tlag 2\t1 reader$/);
    await showsRow(ann, 'Queues', /^orders\tdefault\t1\t\d+ (s|min)\t/);
    await ann.page.getByRole('link', { name: 'clicks' }).click();
    await ann.page.locator('.figures div', { hasText: /^Readers1$/ }).waitFor();
    await ann.page.locator('.explain li').first().waitFor();
    t.same(await ann.page.locator('main :is(.warn, .explain li:not(.calm))').allInnerTexts(), []);
    await root.go('');
    await showsRow(root, 'Fastest growing and deepest queues', /^lab\s*samples/);
    t.notMatch(await rowsOf(root, 'Fastest growing and deepest queues').allInnerTexts().then(String), /clicks|log/);
  });

  await t.test('each user sees all hosts of their own, and no other', async (t) => {
    for (const opened of [root, ann]) await opened.page.getByRole('link', { name: 'Virtual hosts' }).first().click();
    await showsRow(root, 'Virtual hosts', /^lab\s*\d alarms?\t1\t8 B of 8 B\t1\t/);
    await root.page.getByRole('link', { name: 'Queues of all hosts' }).click();
    await showsRow(root, 'Queues', /^shop\s*orders/);
    await root.page.getByRole('link', { name: 'samples' }).click();
    await root.page.waitForURL('**/?host=lab#/queue/samples');
    await showsRow(ann, 'Largest queues', /^shop\s*orders/);
    t.notMatch(await ann.page.locator('main').innerText(), /lab|samples|Remove/);
    const eve = await logIn('eve');
    await eve.page.getByRole('heading', { name: 'Overview' }).waitFor();
    await eve.go('nodes');
    await showsRow(eve, 'Resources', /B of 1 GiB\t/);
    await eve.close();
  });

  await t.test('an alarm leads to its queue, consumer or host, whichever host is selected', async (t) => {
    const worker = await connectToHost(node, 'ann', 'shop', { 'client-id': '<b>picker</b>' });
    await worker.subscribe('/queue/jobs', { ack: 'client', 'prefetch-count': '1' });
    for (const body of ['one', 'two']) await worker.send('/queue/jobs', body);
    const follow = async (alarm: string, name: string): Promise<void> => {
      await root.page.getByRole('link', { name: 'Overview' }).click();
      const link = root.page.locator('.alarms li', { hasText: alarm }).getByRole('link', { name });
      const more = root.page.getByRole('button', { name: /^Show all/ });
      await until(alarm, async () => {
        // The other queues raise alarms too, if the machine is slow.
        if (await more.isVisible()) await more.click();
        return link.isVisible();
      });
      await link.click();
    };
    await follow('picker', '/queue/jobs in shop');
    await showsRow(root, 'Consumers of /queue/jobs', /ann · <b>picker<\/b>/);
    await follow('host lab stores', 'queues in lab');
    await showsRow(root, 'Queues', /^samples/);
    await follow('picker', 'its consumer in shop');
    await showsRow(root, 'Connections', /<b>picker<\/b>/);
    t.equal(await rowsOf(root, 'Connections').count(), 1);
    await ann.page.getByRole('link', { name: 'Queues', exact: true }).click();
    t.notMatch(await ann.page.getByRole('list', { name: 'Alarms' }).innerText(), /lab/);
  });

  await t.test('a dead letter shows the error of its consumer as text', async (t) => {
    const error = '<img src=x> `failed` docs/operate/security.md';
    const worker = await connectToHost(node, 'ann', 'shop');
    await worker.subscribe('/queue/mail', { ack: 'client-individual' });
    await worker.send('/queue/mail', 'a mail');
    const { headers } = await worker.message('a mail');
    await worker.ask('NACK', { id: headers['ack']!, requeue: 'false', error });
    await ann.page.getByRole('link', { name: 'ActiveMQ.DLQ', exact: true }).click();
    await rowsOf(ann, 'Messages in /queue/ActiveMQ.DLQ').filter({ hasText: error }).getByRole('button').click();
    t.equal(await ann.page.locator('dialog .error').innerText(), error);
    t.notMatch(
      await ann.page.locator('dialog .explain').innerText(),
      'failed',
      'no sentence makes code or links of it',
    );
    t.notMatch(await ann.page.getByRole('dialog').innerText(), 'Trace', 'the page Network is closed to this user');
    await ann.press('Close');
  });

  await t.test('the administrator of a host closes its connections', async (t) => {
    const { raw } = await connectToHost(node, 'ann', 'shop');
    await ann.page.getByRole('link', { name: 'Connections', exact: true }).click();
    await ann.press(`Close… 127.0.0.1:${raw.socket.localPort}`);
    t.match((await ann.confirm('Close it')).told, 'is closed');
  });

  await t.test('an exchange is added to the selected host, and shows where its messages go', async (t) => {
    await root.page.getByRole('link', { name: 'Exchanges' }).click();
    await root.press('Add an exchange…');
    await root.page.locator('dialog [name=name]').fill('events');
    await root.page.locator('dialog [name=type]').selectOption('topic');
    await root.press('Show the effect');
    await root.confirm('Save');
    const client = await connectToHost(node, 'ann', 'shop');
    await client.subscribe('/exchange/events/*.eu');
    await client.subscribe('/exchange/events/paid.#', {
      durable: 'true',
      'auto-delete': 'false',
      'x-queue-name': 'bills',
    });
    await ann.page.getByRole('link', { name: 'Exchanges' }).click();
    await showsRow(ann, 'Exchanges', /^events\ttopic\t\/topic\/events\.>\t2$/);
    await ann.page.getByRole('link', { name: 'events' }).click();
    await showsRow(ann, 'Bindings of events', /^\/exchange\/events\/paid\.#\t.*bills.*\t0\t1$/);
    await showsRow(ann, 'Bindings of events', /^\/exchange\/events\/\*\.eu\tsubscribers/);
    t.notMatch((await ask(node, 'bob', 'GET', '/api/v1/exchanges?host=lab')).text, /events|bills/);
  });

  await t.test('the review of the removal of a host begins with the losses, and needs consent', async (t) => {
    await root.page.setViewportSize({ width: 1280, height: 400 });
    await root.page.getByRole('link', { name: 'Virtual hosts' }).click();
    await root.press('Remove… lab');
    const review = root.page.locator('.review');
    t.match(
      await review.innerText(),
      /1 message is destroyed.*Queues that lose messages.*samples.*bob is disconnected/s,
    );
    await root.page.evaluate('new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))');
    t.ok((await review.boundingBox())!.y >= 0, 'its first line is in sight');
    t.same(await root.accessibilityProblems(), []);
    await root.press('Remove');
    t.equal(await root.page.locator('dialog [name=force]:invalid').count(), 1);
    await root.page.getByLabel('Delete the virtual host with all its messages').check();
    await root.confirm('Remove');
    await until('the selector to follow', async () => (await offered(root)).join() === '/,shop');
  });
  t.same([...root.browserErrors, ...ann.browserErrors], []);
});
