import { isDone, marksIn, shapeOf } from '../law-check.ts';
import type { LawCheck, Peer, Scene } from '../law-check.ts';
import { groupOf, linkUser, operator, ordinaryUser, fuzzUsers } from '../run.ts';
import type { Run, Step } from '../run.ts';

const limits = { maxConnections: 2, maxSubscriptions: 3, maxTemporaryQueues: 2 };

/** Returns the same run with restricted fuzz users. The operator sends no messages and changes no settings in it. */
export function withRestrictedUsers(run: Run): Run {
  const restricted = { groups: ['*'], except: [operator, ordinaryUser, linkUser].map(groupOf), ...limits };
  const isOfOperator = (step: Step): boolean => step.kind === 'request' && step.user === operator;
  const settings = Object.entries(run.settings).map(([broker, one]) => [broker, { ...one, restricted }]);
  return {
    ...run,
    law: 'restricted',
    settings: Object.fromEntries(settings) as Run['settings'],
    steps: run.steps.filter((step) => !isOfOperator(step)),
  };
}

/** Checks what restricted users can do to the broker and to other users. This law has no exceptions. */
export function checkRestricted(scene: Scene): LawCheck {
  const senders = new Map<number, string>();
  const isFuzzUser = ({ user }: Pick<Peer, 'user'>): boolean => fuzzUsers.includes(user);
  const report = (rule: string, detail: string): void => scene.report({ rule, shape: shapeOf(detail), detail });
  const checkLeftBehind = (): void => {
    const fuzzSteps = scene.run.steps.flatMap((step, index) => (step.kind === 'frame' ? [index] : []));
    for (const broker of scene.brokers) {
      for (const [subject, { name, declared, depth }] of scene.queues(broker).after ?? []) {
        // The settings declare the streams of policies, and the retained messages of topics.
        if (name.startsWith('/retained/')) continue;
        const kinds = Object.keys(declared).filter((kind) => !declared[kind]!.includes('isByPolicy:true'));
        const left = name.startsWith('/scheduled/') && depth > 0 ? ['job'] : kinds;
        for (const kind of left) {
          const rule = 'a restricted user declares and schedules nothing';
          const cause = { steps: fuzzSteps, subject: `${broker} ${subject} ${kind}` };
          scene.report({ rule, shape: kind, detail: `${name} has a ${kind}`, cause });
        }
      }
    }
  };
  return {
    sent(peer, { command, step }) {
      if (command === 'SEND' && isFuzzUser(peer)) senders.set(step, peer.user);
    },
    received(peer, { command, headers, body }) {
      const { destination = '', message = '', 'reply-to': replyTo = '/remote-temp-' } = headers;
      if (
        command === 'ERROR' &&
        /client-id|exclusive to|belongs to another user/.test(message) &&
        !/had no|closed/.test(message)
      )
        report('a restricted user takes nothing from another', message);
      if (command !== 'MESSAGE') return;
      if (isFuzzUser(peer) && destination.includes('ActiveMQ.Advisory') && destination.startsWith('/topic/'))
        report('a restricted user gets no advisories', destination);
      const sender = body.startsWith('mark-') ? senders.get(marksIn(body)[0]!) : undefined;
      if (sender === undefined) return;
      if (headers['user-id'] !== sender)
        report('the message of a restricted user names it', `${sender} to ${destination}`);
      if (!/^\/(?:remote-)?temp-/.test(replyTo))
        report('replies to a restricted user go to its temporary destinations', replyTo);
    },
    answered(exchange) {
      if (isFuzzUser(exchange) && isDone(exchange))
        report('the admin port is closed to restricted users', exchange.route);
    },
    stepEnded() {
      checkLeftBehind();
      for (const user of fuzzUsers) {
        const open = scene.peers.filter((peer) => peer.isOpen && peer.user === user && peer.broker === 'paris');
        if (open.length > limits.maxConnections * scene.run.nodes)
          report('a restricted user stays within its limits', `${user} has too many connections`);
      }
    },
  };
}
