/** Chapters of an operator's ordinary days. */
import { printed, printedBlock } from '../../harness/manual.ts';
import type { Chapter } from './load.ts';
import { firstSite, uriOf } from './team.ts';

export const queues: Chapter = (t, team) =>
  team.tryingSettings(async () => {
    const send = `lockstep send '${uriOf(firstSite)}'`;
    await team.addSettings(printedBlock('operate/queue-admin', 'destinations:'));
    t.match(await team.run(printed('operate/queue-admin', 'lockstep policies')), '/queue/orders.eu');
    await team.run(`${send} /queue/orders late --header expires:1`);
    await team.hasDepth('ActiveMQ.DLQ', 1);
    t.match(await team.run(printed('operate/troubleshooting', 'lockstep explain ActiveMQ.DLQ')), 'expired');
    await team.run(`${send} /queue/orders north --header region:north --count 101`);
    const output = await team.run(printedBlock('operate/queue-admin', 'lockstep pause orders'));
    t.match(output, /paused[^]*1 dead letter[^]*100 messages[^]*2 messages[^]*deleted/);
    await team.hasDepth('archive', 100);

    await team.run(`${send} /queue/q waiting --count 500`);
    t.match(await team.run(printed('operate/settings', 'lockstep policies --dry-run')), '490 messages are destroyed');
    await team.hasDepth('q', 500);
  });

export const monitoring: Chapter = (t, team) =>
  team.tryingSettings(async () => {
    await team.addSettings(printedBlock('operate/monitoring', 'alarmAfter:'));
    t.match(await team.run(printed('operate/monitoring', 'curl /readyz')), '"ready":true');
    t.match(await team.run(printed('operate/monitoring', 'curl /metrics')), 'lockstep_queue_messages{');
    await team.run(printed('operate/monitoring', 'lockstep alarms'));
    await team.run(printed('operate/message-counts', 'lockstep topics --missed'));
    t.match(await team.run(printed('operate/clocks', 'lockstep clocks')), /^c /m);
    await team.run(printed('operate/clocks', 'lockstep clocks set'));

    await team.send('/queue/orders', ['waiting']);
    t.match(await team.run(printedBlock('operate/troubleshooting', 'lockstep status')), '/queue/orders: 1 message');
    t.match(await team.run(printed('operate/troubleshooting', 'lockstep explain orders')), 'no consumer');
    await team.run(printed('operate/troubleshooting', 'lockstep collect'));
    t.match(await team.run('tar -tf node-a.tar.gz'), 'node-a/node.cpuprofile');

    const follower = await team.open('office');
    follower.start(printed('operate/advisories', 'lockstep receive'));
    await team.watch('lockstep topics', /Advisory\.Consumer\.Queue\.orders/);
    t.same(await team.receive('/queue/orders', 1), ['waiting']);
    await follower.shows(/"event":"started"/);
    follower.type('\u0003');
  });
