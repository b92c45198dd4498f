import { shapeOf, textOf } from '../law-check.ts';
import type { Actor, Exchange, LawCheck, Scene } from '../law-check.ts';
import { linkUser, fuzzUsers } from '../run.ts';
import type { BrokerName } from '../run.ts';
import { describeActor, isGranted } from './grants.ts';
import { isSameSite, linksOf } from './routes.ts';

const rule = 'nothing of one virtual host is seen or changed from another';
const entryRule = 'only its users enter a virtual host';

/**
 * Checks who enters a virtual host, what its clients see of other hosts, and what their frames change in other hosts.
 */
export function checkHosts(scene: Scene): LawCheck {
  const seesBroker = (actor: Actor): boolean =>
    isGranted(scene, actor, (rights) => rights.hasForAll('admin', null) || rights.hasForAll('watch', null));

  /** Finds the marks of other hosts: in names, and the addresses of connections there. */
  const judge = (
    actor: Actor,
    isOwnHost: (host: string) => boolean,
    text: string,
    own: string,
    shape: string,
  ): void => {
    const marks = Array.from(text.matchAll(/\/[a-z-]+@(\w+)\//g)).filter(
      ([mark, host]) => !isOwnHost(host!) && !own.includes(mark),
    );
    const isStranger = (user: string): boolean =>
      !scene.peers.some((peer) => peer.user === user && (peer.broker !== actor.broker || isOwnHost(peer.host)));
    const users = fuzzUsers.filter((user) => user !== actor.user && text.includes(`"${user}"`) && isStranger(user));
    for (const seen of [...marks.map(([mark]) => mark), ...users])
      scene.report({ rule, shape: shapeOf(`${shape} shows ${seen}`), detail: `${describeActor(actor)} sees ${seen}` });
  };

  /** The error of a link can name addresses and other hosts. */
  const judgeLinkErrors = (exchange: Exchange): void => {
    const { broker, route, answer } = exchange;
    if (scene.settingsSince(broker, scene.step - 1).some(({ virtualHosts }) => !virtualHosts?.length)) return;
    for (const { lastError } of scene.nodes(broker).flatMap(({ services }) => services.links.details)) {
      if (lastError === null || !answer.includes(lastError.reason)) continue;
      const detail = `${describeActor(exchange)} sees: ${lastError.reason}`;
      scene.report({ rule, shape: `${route} shows the error of a link`, detail });
    }
  };

  const judgeLink = (): void => {
    const isOpen = (broker: BrokerName): boolean =>
      scene.nodes(broker).some(({ services }) => services.links.details.some(({ state }) => state === 'open'));
    if (scene.brokers.length === 1 || !scene.brokers.every(isOpen)) return;
    const entered = linksOf(scene).map(({ ends: [, there] }) => ({ ...there, user: linkUser }));
    if (entered.some((actor) => isGranted(scene, actor, (rights) => rights.mayEnter(actor.host), scene.step - 1)))
      return;
    scene.report({ rule: entryRule, shape: 'link', detail: `the link of ${describeActor(entered[0]!)} is open` });
  };

  return {
    received(peer, frame) {
      const { command, headers } = frame;
      if (command === 'CONNECTED' && !isGranted(scene, peer, (rights) => rights.mayEnter(peer.host))) {
        const detail = `${describeActor(peer)} is admitted`;
        scene.report({ rule: entryRule, shape: shapeOf(peer.host), detail });
      }
      // The exception of the law: the default host's advisories concern the whole broker.
      if (peer.host === '/' && headers['destination']?.startsWith('/topic/ActiveMQ.Advisory.')) return;
      const text = textOf({ ...frame, headers: { ...headers, 'reply-to': '' } });
      if (/[@"]/.test(text)) judge(peer, (host) => host === peer.host, text, peer.sent.map(textOf).join(), command);
    },
    answered(exchange) {
      const { route, parameters, query, body, answer } = exchange;
      const mayEnter = (host: string): boolean => isGranted(scene, exchange, (rights) => rights.mayEnter(host));
      if (seesBroker(exchange)) return;
      judge(exchange, mayEnter, answer, JSON.stringify([parameters, query, body]), route);
      judgeLinkErrors(exchange);
    },
    stepEnded(step, actor) {
      judgeLink();
      if (actor === null || (step.kind === 'request' && (seesBroker(actor) || step.route.startsWith('GET')))) return;
      const links = linksOf(scene).map(({ ends }) => ends);
      const isLinked = links.some((ends) => ends.some((end) => isSameSite(end, actor)));
      for (const broker of scene.brokers) {
        const { before, after } = scene.queues(broker);
        if (before === null || after === null) continue;
        for (const name of new Set([...before.keys(), ...after.keys()])) {
          const [old, now] = [before.get(name), after.get(name)];
          const site = { broker, host: (old ?? now)!.host };
          if (isSameSite(site, actor) || (isLinked && links.flat().some((end) => isSameSite(end, site)))) continue;
          const [was, is] = [old, now].map((state) => JSON.stringify(state));
          if (was === is) continue;
          const detail = `after a step of ${describeActor(actor)}, ${name} at ${broker} changes from ${was} to ${is}`;
          const shape = `${step.kind === 'frame' ? step.command : step.kind} changes a queue`;
          scene.report({ rule, shape, detail, cause: { steps: [scene.step], subject: `${broker} ${name}` } });
        }
      }
    },
  };
}
