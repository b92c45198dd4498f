import { printed, printedBlock } from '../../harness/manual.ts';
import { until } from '../../harness/until.ts';
import type { Chapter } from './load.ts';
import { password } from './team.ts';

const local = 'tcp://127.0.0.1:61613';
const topic = '/topic/rates';
const durable = `${local} ${topic} --header durable:true --header auto-delete:false --header x-queue-name:rates`;

/** The team's broker becomes the hub of a branch, which has an outage and finally closes. */
export const branch: Chapter = (t, team) =>
  team.tryingSettings(async () => {
    const links = printed('operate/networks', 'lockstep links');
    await team.install('lyon');
    await team.run(printed('operate/networks', 'lockstep users add'));
    await team.addSettings(printedBlock('operate/networks', '/queue/billing'));
    await team.addSettings(printedBlock('operate/link-backlogs', '/forward/lyon'));
    const file = printedBlock('operate/networks', 'name: hub').replace('passcode: secret', `passcode: ${password}`);
    team.save('lyon.yaml', `${file}data: /var/lib/lockstep\n`);
    await team.on('lyon', 'cp certs/ca.crt /etc/lockstep; cp lyon.yaml /etc/lockstep/lockstep.yaml');
    await team.service('start', ['lyon']);
    await team.watch(links, /^ *hub +up/m, 'lyon');

    await team.on('lyon', printed('operate/link-failures', 'lockstep pause').replace('NAME', 'hub'));
    await team.send('/topic/VirtualTopic.orders', ['invoice']);
    await team.on('lyon', printed('operate/link-failures', 'lockstep resume').replace('NAME', 'hub'));
    t.equal(await team.on('lyon', `lockstep receive ${local} /queue/billing`), 'invoice\n');

    const subscriber = await team.open('lyon');
    let isSubscribed = false;
    void subscriber.run(`lockstep receive ${durable}`).then(() => (isSubscribed = true));
    await until('the subscription to reach the hub', async () => {
      await team.send(topic, ['probe']);
      return isSubscribed;
    });
    await team.service('stop', ['lyon']);
    await team.send(topic, ['during-outage']);
    await team.service('start', ['lyon']);
    await team.watch(links, /^ *hub +up/m, 'lyon');
    await team.watch(`lockstep receive ${durable}`, /during-outage/, 'lyon');

    await team.service('crash', ['lyon']);
    await team.on('lyon', 'rm -r /var/lib/lockstep');
    await team.send(topic, ['never']);
    await team.watch(links, /lyon\/hub +WAITING/);
    await team.run(printed('operate/link-failures', 'lockstep links release').replace('NAME', 'lyon/hub'));
    await team.run(printed('operate/link-failures', 'lockstep links discard').replace('BROKER', 'lyon'));
    t.notMatch(await team.run(links), 'lyon');
  });
