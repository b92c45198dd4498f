import { isDone, shapeOf, textOf } from '../law-check.ts';
import type { Actor, Exchange, LawCheck, Message, Scene, SentFrame } from '../law-check.ts';
import { describeActor, isGranted, mayUseAdminPort, meaningsNow, nameInRoute } from './grants.ts';
import { entriesOf, listOf, policyOf } from './reference.ts';

/** The names of queues and topics in a text, as far as they are drawn ones and no examples. */
function namesIn(text: string): readonly string[] {
  const names = text.replace(/\b(queue|topic):\/\//g, '/$1/').match(/\/(?:queue|topic)\/[^\s,;"'`<)\\]*[\w>*]/g) ?? [];
  return [...new Set(names)].filter((name) => /orders|payments|user\./.test(name));
}

/** The destination whose policy a request asks for. The answer does not repeat it. */
function askedPolicy({ route, query }: Exchange): readonly string[] {
  const destination = String(query['destination']);
  return route.endsWith('/policy') ? [...namesIn(destination), nameInRoute(route, destination)] : [];
}

/** Checks which names the ERRORs, the broker's own messages and the admin port show to a user. */
export function checkDisclosures(scene: Scene): LawCheck {
  /** What a frame names, also in its canonical form. */
  const words = new Map<SentFrame, string>();

  /** The names in the policies of the destinations that the exchange names, and that the user may see; and their virtual topics. */
  const namesInPolicies = (exchange: Exchange, hosts: readonly string[]): readonly unknown[] =>
    hosts.flatMap((host) =>
      [...namesIn(exchange.answer), ...askedPolicy(exchange)].flatMap((name) => {
        if (!isGranted(scene, exchange, (rights) => rights.maySee(host, name))) return [];
        return scene.settingsSince(exchange.broker, scene.step - 1).flatMap((settings) => {
          const { match, deadLetterQueue } = policyOf(settings, host, name) ?? {};
          const collecting = entriesOf(settings.destinations, host).filter((entry) => entry['match'] === name);
          const virtualTopic = name.replace(/^\/queue\/Consumer\.[^.]+\.(?=VirtualTopic\.)/, '/topic/');
          return [match, deadLetterQueue, virtualTopic, ...collecting.flatMap((entry) => listOf(entry, 'topics'))];
        });
      }),
    );

  const judge = (
    rule: string,
    actor: Actor | Exchange,
    hosts: readonly string[],
    text: string,
    own: string,
    shape: string,
  ) => {
    for (const name of namesIn(text)) {
      // A name that the broker derives from the user's own words tells the user nothing.
      if (own.includes(name.replace(/^\/\w+\//, ''))) continue;
      if (isGranted(scene, actor, (rights) => hosts.some((host) => rights.maySee(host, name)), scene.step - 1))
        continue;
      if ('route' in actor && namesInPolicies(actor, hosts).includes(name)) continue;
      const line = text.split('\n').find((one) => one.includes(name)) ?? text;
      const excerpt = line.slice(Math.max(0, line.indexOf(name) - 150), line.indexOf(name) + 150);
      scene.report({ rule, shape: shapeOf(shape), detail: `${describeActor(actor)} learns of ${name}: ${excerpt}` });
    }
  };

  const explainsReadDeadLetters = (exchange: Exchange): boolean => {
    const { answer, host } = exchange;
    const { subject, trace } = JSON.parse(answer) as { subject: string; trace?: { destination: string } };
    const reads = isGranted(scene, exchange, (rights) => rights.may('read', host, trace?.destination ?? subject));
    return reads && answer.includes('"code":"dead-letter');
  };

  const judgeUsers = (exchange: Exchange, own: string): void => {
    const { user, route, answer } = exchange;
    const others = scene.peers.flatMap((peer) => (peer.user === user || own.includes(peer.user) ? [] : peer.user));
    // The names of destinations contain those of users behind a dot. All clients are on the machine `clients`.
    const [seen] = new RegExp(String.raw`(?<![\w.])(?:${[...others, 'clients:\\d+'].join('|')})\b`).exec(answer) ?? [];
    if (seen === undefined) return;
    const detail = `${describeActor(exchange)} learns of ${seen} from ${route}`;
    scene.report({ rule: 'a closed admin port shows no other user and no address', shape: route, detail });
  };

  return {
    sent(peer, frame) {
      words.set(frame, [textOf(frame), ...meaningsNow(scene, peer, frame).flat()].join('\n'));
    },
    received(peer, frame) {
      const { command, headers, body } = frame;
      const refused = peer.sent.filter(
        ({ command, step }) => command !== 'CONNECT' && `${step}` === headers['receipt-id'],
      );
      const isAboutOne = refused.length > 0 && /^(?:SEND|SUBSCRIBE)$/.test(refused[0]!.command);
      const own = (): string => (isAboutOne ? refused : peer.sent).map((one) => words.get(one)).join('\n');
      if (command === 'ERROR') {
        const rule = 'no ERROR names a destination that the user may not see';
        judge(rule, peer, [peer.host], textOf(frame), own(), headers['message']!.replace(/\S*\/\S*/g, 'D'));
      }
      if (command !== 'MESSAGE' || body.startsWith('mark-')) return;
      const { destination = '' } = headers;
      // A user may pass on what it can see, by a `reply-to` that others read.
      const asksForOthers = ({ headers: sent }: Message): boolean =>
        /Statistics/.test(sent['destination'] ?? '') && /^(?!\/temp-)./.test(sent['reply-to'] ?? '');
      const isAdvisory = destination.startsWith('/topic/ActiveMQ.Advisory.');
      if (!isAdvisory && scene.peers.some(({ user, sent }) => user !== peer.user && sent.some(asksForOthers))) return;
      if (!isAdvisory)
        return judge('statistics name only what their reader may see', peer, [peer.host], body, own(), '');
      if (isGranted(scene, peer, (rights) => rights.may('read', peer.host, destination), scene.step - 1)) return;
      const detail = `${describeActor(peer)} gets ${destination}`;
      scene.report({ rule: 'an advisory needs `read` for its topic', shape: shapeOf(destination), detail });
    },
    answered(exchange) {
      const { route, parameters, query, body, answer, broker, host } = exchange;
      const own = JSON.stringify([parameters, query, body]);
      if (!isGranted(scene, exchange, (rights) => mayUseAdminPort(scene, rights))) judgeUsers(exchange, own);
      // The manual says that these routes are open to all users of the admin port.
      else if (/\/(?:links|backlogs)$/.test(route)) return;
      // A message names its origin to all who may read it.
      if (route.endsWith('/messages') && isDone(exchange)) return;
      if (route.endsWith('/explain') && isDone(exchange) && explainsReadDeadLetters(exchange)) return;
      const all = scene
        .settingsSince(broker, 0)
        .flatMap(({ virtualHosts = [] }) => virtualHosts.map(({ name }) => name));
      const hosts = 'host' in query || 'vhost' in parameters ? [host] : ['/', ...(all as string[])];
      judge('the admin port names only destinations that the user may see', exchange, hosts, answer, own, route);
    },
  };
}
