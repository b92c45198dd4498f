import { History } from '../../history/history.ts';
import { judge } from '../../history/verdict.ts';
import { isDone, markOf, marksIn, shapeOf } from './law-check.ts';
import type { LawCheck, Peer, Scene } from './law-check.ts';
import { consumerName, producerName } from './ordinary-clients.ts';
import { Routes } from './rights/routes.ts';
import { destinationOf } from './run.ts';

/** The rules that precede the laws: nothing confirmed is lost, doubled or reordered, and the books balance. */
export function checkGuarantees(scene: Scene): LawCheck {
  const { ordinary } = scene.run;
  const isLinked = ordinary?.consumerAt === 'rome';
  const history = new History();
  const produced = new Set<number>();
  /** A topic keeps messages from the first subscription on. */
  let firstKept = ordinary?.kind === 'topic' ? Infinity : 0;
  /** An administrator has changed something that the ordinary clients depend on. */
  let isWaived = false;
  /** Shrinking can remove what the link needs. */
  let hasRoute = !isLinked;
  let lastError = '';
  const idOf = (peer: Peer): string => String(scene.peers.indexOf(peer));
  return {
    sent({ client }, { command, headers, step }) {
      if (client !== producerName || command !== 'SEND' || 'transaction' in headers) return;
      produced.add(step);
      history.sent(markOf(step));
    },
    received(peer, { command, headers, body }) {
      const step = Number(headers['receipt-id']);
      if (peer.client === producerName && command === 'RECEIPT' && step > firstKept - 1)
        history.confirmed(markOf(step));
      if (peer.client !== consumerName) return;
      if (command === 'ERROR' && headers['receipt-id'] !== 'refused') lastError = headers['message']!;
      if (command === 'RECEIPT') firstKept = Math.min(firstKept, scene.step + 1);
      const [mark = -1] = marksIn(body);
      if (command !== 'MESSAGE' || !produced.has(mark)) return;
      const isMarked = headers['redelivered'] === 'true';
      history.delivered({ consumer: idOf(peer), id: markOf(mark), position: Number(headers['message-id']), isMarked });
    },
    answered(exchange) {
      if (ordinary === undefined || exchange.route.startsWith('GET') || !(isDone(exchange) || exchange.status === 0))
        return;
      const { route, parameters, body } = exchange;
      const text = JSON.stringify([route, parameters, body]);
      isWaived ||=
        text.includes(ordinary.name) || /links|virtualHosts/.test(text) || (isLinked && text.includes('linker'));
    },
    stepEnded() {
      if (hasRoute || ordinary === undefined) return;
      const start = { broker: 'paris', host: ordinary.hosts.paris, name: destinationOf(ordinary) } as const;
      hasRoute =
        scene.nodes('paris').some(({ services }) => services.links.details.some(({ state }) => state === 'open')) &&
        new Routes(scene).follow([start]).some(({ broker, host }) => broker === 'rome' && host === ordinary.hosts.rome);
    },
    isWaiting: () => hasRoute && !isWaived && !history.isComplete,
    runEnded() {
      for (const node of scene.brokers.flatMap((broker) => scene.nodes(broker)))
        for (const imbalance of node.broker.status.checkAccounts())
          if (imbalance !== null)
            scene.report({ rule: 'the books balance', shape: '', detail: JSON.stringify(imbalance) });
      if (isWaived || !hasRoute || ordinary === undefined) return;
      const { kind, sendsTo, subscribesTo } = ordinary;
      for (const [fault, ids] of Object.entries(judge(history.events)) as [string, readonly string[]][]) {
        if (ids.length === 0) continue;
        scene.report({
          rule: 'ordinary clients get each confirmed message, once and in order',
          shape: shapeOf(
            `${fault}: ${kind}${isLinked ? ' behind a link' : ''}${sendsTo.includes('::') ? ` ${sendsTo}` : ''} ${lastError}`,
          ),
          detail: `${fault}: ${ids.join(', ')}, from ${sendsTo} to ${subscribesTo} ${lastError}`,
        });
      }
    },
  };
}
