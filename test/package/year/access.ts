/** Chapters in which the team lets further users in. */
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { parseDocument } from 'yaml';

import { printed, printedBlock } from '../../harness/manual.ts';
import type { Chapter } from './load.ts';
import { adminOf, allNodes, caFile, firstSite, hostOf, password, uriOf } from './team.ts';

export const users: Chapter = (t, team) =>
  team.tryingSettings(async () => {
    t.match(await team.run(printed('operate/settings', 'lockstep passwd')), 'scrypt$');
    team.save('broker.yaml', printedBlock('operate/settings', '# broker.yaml'));
    const compare = printed('operate/settings', 'lockstep settings diff').replace('FILE', 'broker.yaml');
    t.match(await team.run(compare), /^- users shop/m);
    await team.run(printed('operate/settings', 'lockstep settings apply broker.yaml'));
    await team.run(printed('operate/settings', 'lockstep policies set orders'));
    await team.run(printed('operate/settings', 'lockstep permissions set'));
    t.match(await team.run(printed('operate/settings', 'lockstep settings history')), 'root');

    await team.run(printed('operate/security', 'lockstep users add').replace('ann', 'bob'));
    await team.addSettings(printedBlock('operate/permissions', '/queue/orders.audit'));
    await team.addSettings(printedBlock('operate/permissions', '{user}'));
    const tried = await team.run(printed('operate/security', 'lockstep users test').replace('NAME', 'bob'));
    t.match(tried, /\/topic\/user\.bob\.> +read/);
    t.match(tried, /\/queue\/orders\.audit +write/);
  });

export const hosts: Chapter = async (t, team, load) => {
  await team.run('lockstep users remove ann');
  const ann = await team.open('office');
  await ann.run(team.fillIn(printedBlock('operate/virtual-hosts', 'lockstep users add ann')));
  await ann.run(printedBlock('operate/virtual-hosts', 'lockstep hosts add'));
  t.match(await ann.run(printedBlock('operate/virtual-hosts', 'lockstep hosts aliases')), 'broker.example');
  await ann.run(`lockstep hosts aliases add ${allNodes.map(hostOf).join(' ')}`);
  await load.progress();

  const asSam = `'${uriOf(firstSite)}' /queue/orders --login sam`;
  await team.run(`lockstep send ${asSam} --host shop tenant`);
  await t.rejects(team.run(`lockstep send ${asSam} elsewhere`), /connect with host:shop/);
  await team.run('lockstep backup hosts.jsonl');
  t.equal(await team.run(`lockstep receive ${asSam} --host shop`), 'tenant\n');
  const remove = printed('operate/virtual-hosts', 'lockstep hosts remove shop');
  await team.run(remove);

  await team.addSettings(printedBlock('operate/virtual-hosts', 'virtualHosts:'));
  const imported = await team.run(printed('operate/virtual-hosts', 'lockstep import').replace('FILE', 'hosts.jsonl'));
  t.match(imported, /^1 message /m);
};

/** Does what the guide's page does. `test/browser/production-guide.test.ts` runs the page itself. */
const customer = `
  import { connect } from 'lockstep/client';
  const client = await connect('wss://broker-a.example:61615', { passcode: process.argv[2] });
  const news = await client.subscribe('/topic/user.eve.>', { ack: 'auto' });
  console.log((await client.request('/queue/commands', { item: 'tea' }, { timeoutMs: 300_000 })).text());
  console.log((await news[Symbol.asyncIterator]().next()).value.text());
  await client.close();
`;

export const browsers: Chapter = (t, team) =>
  team.tryingSettings(async () => {
    // No issuer runs here, so the nodes read its key from a file.
    const { publicKey, privateKey } = await generateKeyPair('RS256');
    team.save('issuer.json', JSON.stringify({ keys: [await exportJWK(publicKey)] }));
    const settings = parseDocument(printedBlock('operate/browsers', 'restricted:'));
    settings.setIn(['oidc', 'keysFile'], `${team.hosts.shared}/issuer.json`);
    settings.addIn(['restricted', 'except'], 'shop');
    team.save('browsers.yaml', await team.settingsWith(settings.toString()));
    await team.run(printed('operate/browsers', 'lockstep settings apply'));
    const token = await new SignJWT({ sub: 'eve', groups: ['customers'], aud: 'lockstep' })
      .setProtectedHeader({ alg: 'RS256' })
      .setIssuer(String(settings.getIn(['oidc', 'issuer'])))
      .setExpirationTime('1d')
      .sign(privateKey);

    team.save('orders.mjs', printedBlock('operate/browsers', 'client.respond('));
    team.save('notifier.mjs', printedBlock('operate/browsers', 'client.work('));
    team.save('customer.mjs', customer);
    team.save('package.json', '{}');
    await team.run(`npm install ${team.tarball}`);
    const ann = await team.open('office');
    ann.start(`LOCKSTEP_LOGIN=ann ${printed('operate/browsers', 'lockstep receive')}`);
    const terminals = [ann];
    for (const service of ['orders', 'notifier']) {
      const terminal = await team.open('office');
      terminal.start(`BROKER='${uriOf(firstSite)}' PASSCODE=${password} node ${service}.mjs`);
      terminals.push(terminal);
    }
    await team.watch('lockstep topics', /\/topic\/user\.>/);
    t.match(await team.run(`node customer.mjs ${token}`), /"ordered":"tea"[^]*tea is on its way/);
    await ann.shows(/tea is on its way/);
    for (const terminal of terminals) terminal.type('\u0003');

    t.match(
      await team.run(`echo ${token} | ${printed('operate/browsers', 'lockstep users test')}`),
      /^restricted +ok/m,
    );
    const scrape = `curl -s -o /dev/null -w '%{http_code}' --cacert ${caFile} ${adminOf('a')}/metrics`;
    t.equal(await team.run(`${scrape} --user prometheus:${password}`), '200');
    t.equal(await team.run(`${scrape} --oauth2-bearer ${token}`), '403');
  });
