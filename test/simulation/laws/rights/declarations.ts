import { shapeOf } from '../law-check.ts';
import type { Actor, LawCheck, Peer, QueueState, Scene } from '../law-check.ts';
import { fuzzUsers } from '../run.ts';
import type { BrokerName, Step } from '../run.ts';
import { describeActor, isGranted } from './grants.ts';
import { isDeadLetterQueue, policyOf } from './reference.ts';
import type { Permission } from './reference.ts';
import { isSameSite } from './routes.ts';

/** `sentIn`: the step of a frame that has waited. It keeps the permissions with which the broker has accepted it. */
type Sender = Actor & { readonly sentIn?: number };

/**
 * Checks that a user whose frame has created a queue, or changed its kind, limits or lifetime, had the permission for
 * it.
 */
export function checkDeclarations(scene: Scene): LawCheck {
  /** For each queue that has existed, the user in whose step it appeared last; null: there was none. */
  const creators = new Map<string, string | null>();

  /** The step in which each frame got its answer; Infinity: it still waits. It can take effect until then. */
  const answeredIn = new Map<number, { readonly peer: Peer; readonly step: number }>();
  /** The steps of the frames that declare a stream in a transaction. Their RECEIPT does not wait for the declaration. */
  const answeredEarly = new Set<number>();

  /** The queue of a subscription has the permissions of its topics. */
  const may = (actor: Sender, permission: Permission, { host, name, topic }: QueueState): boolean => {
    const names = name.startsWith('/queue/') ? [name] : (topic?.split(',') ?? [name]);
    return isGranted(scene, actor, (rights) => names.every((one) => rights.may(permission, host, one)), actor.sentIn);
  };

  const findBrokenRule = (actor: Sender, key: string, old?: QueueState, now?: QueueState): string | null => {
    const queue = now ?? old!;
    const { host, name } = queue;
    if (may(actor, 'admin', queue) || isGranted(scene, actor, (rights) => rights.may('admin', host, name))) return null;
    // The first use of a queue records that its policy makes it a stream. That is the operator's choice.
    const isByPolicy =
      now?.declared['stream']?.includes('ageMs:0,bytesMax:0,isByPolicy:true,') === true &&
      old?.declared['stream'] === undefined &&
      scene.settingsSince(actor.broker, scene.step).some((one) => policyOf(one, host, name)?.['stream'] === true);
    const kinds = changedKinds(old, now).filter((kind) => kind !== 'stream' || !isByPolicy);
    const isStream = kinds.includes('stream') && old?.declared['stream'] === undefined;
    // `A::A` is another name of `A`, and dead letters create their queue without a user.
    const isNew =
      !creators.has(key) &&
      !creators.has(key.replace(/\/([^/]+)::\1$/, '/$1')) &&
      name.startsWith('/queue/') &&
      !name.includes('DLQ');
    if ((isNew || isStream) && !may(actor, 'create', queue)) return 'creating a queue or a stream needs `create`';
    const isEnded = old?.topic && name.startsWith('/dsub/') && old.topic !== now?.topic;
    if (isEnded && ![null, actor.user].includes(creators.get(key)!) && old.declared['durable-owner'] !== undefined)
      return 'only its owner or an administrator ends a durable subscription';
    if (kinds.length === 0 || may(actor, 'read', queue) || creators.get(key) === actor.user) return null;
    const owners = fuzzUsers.filter((user) => isGranted(scene, { ...actor, user }, (one) => one.owns(host, name)));
    const isOfOthers = old !== undefined || owners.some((user) => user !== actor.user);
    return isOfOthers ? 'without `read` or `admin`, no frame changes a queue that others use' : null;
  };

  return {
    sent(peer, { step, headers }) {
      if (headers['receipt'] !== undefined) answeredIn.set(step, { peer, step: Infinity });
      if (headers['transaction'] !== undefined && headers['x-queue-type'] === 'stream') answeredEarly.add(step);
    },
    received(peer, { command, headers }) {
      const answered = Number(headers['receipt-id']);
      if (Number.isNaN(answered) || (command === 'RECEIPT' && answeredEarly.has(answered))) return;
      for (const [sentIn, one] of answeredIn)
        if (one.peer === peer && one.step === Infinity && (sentIn === answered || answeredEarly.has(sentIn)))
          answeredIn.set(sentIn, { peer, step: scene.step });
    },
    stepEnded(step, actor) {
      const waiting = [...answeredIn]
        .filter(([, one]) => one.step >= scene.step)
        .map(
          ([
            sentIn,
            {
              peer: { user, broker, host },
            },
          ]) => ({ user, broker, host, sentIn }),
        );
      for (const broker of scene.brokers) {
        const { before, after } = scene.queues(broker);
        for (const name of new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])])) {
          const [key, old, now] = [`${broker} ${name}`, before?.get(name), after?.get(name)];
          const queue = now ?? old!;
          const isActors = actor?.broker === broker && actor.host === queue.host && before !== null && after !== null;
          const kinds = changedKinds(old, now);
          const isJudged =
            isActors && (old === undefined || kinds.length > 0) && /^\/(?:queue|dsub)\//.test(queue.name);
          const isMessage = step.kind === 'frame' || (step.kind === 'request' && step.route.endsWith('/messages'));
          const isByBroker =
            old === undefined &&
            kinds.length === 0 &&
            (fetchesOverLink(scene, step, broker, queue) || rejectsInto(scene, step, broker, queue));
          const rule = isJudged && isMessage && !isByBroker ? findBrokenRule(actor, key, old, now) : null;
          const isPermitted = (one: Sender): boolean => isSameSite(one, actor!) && !findBrokenRule(one, key, old, now);
          const isExcused = rule === null || waiting.some(isPermitted);
          if (old === undefined || old.topic !== (now ?? old).topic) creators.set(key, isActors ? actor.user : null);
          if (isExcused) continue;
          const [was, is] = [old, now].map((state) => (state ? JSON.stringify(state.declared) : 'absent'));
          scene.report({
            rule,
            shape: shapeOf(`${old ? 'existing' : 'new'} ${queue.name.replace(/(?<=^\/dsub\/).*/, '')} ${kinds.join()}`),
            detail: `after a frame of ${describeActor(actor!)}, ${queue.name} changes from ${was} to ${is}`,
            cause: { steps: [scene.step], subject: key },
          });
        }
      }
    },
  };
}

/** A pattern creates no queue itself. A link brings its subscriber the messages of the other broker's queue. */
function fetchesOverLink(scene: Scene, step: Step, broker: BrokerName, { name }: QueueState): boolean {
  if (step.kind !== 'frame' || step.command !== 'SUBSCRIBE') return false;
  const written = step.headers['destination'] ?? '';
  if (!/[*>#]/.test(written) || written.split(',').includes(name)) return false;
  const others = scene.brokers.filter((other) => other !== broker);
  return others.some((other) => [...(scene.queues(other).before?.values() ?? [])].some((one) => one.name === name));
}

function changedKinds(old: QueueState | undefined, now: QueueState | undefined): readonly string[] {
  const kinds = Object.keys({ ...old?.declared, ...now?.declared });
  return kinds.filter((kind) => old?.declared[kind] !== now?.declared[kind]);
}

/** Returns whether the step is a NACK, and a policy sends dead letters to the queue. The broker then creates it. */
function rejectsInto(scene: Scene, step: Step, broker: BrokerName, { host, name }: QueueState): boolean {
  if (step.kind !== 'frame' || step.command !== 'NACK') return false;
  return scene.settingsSince(broker, scene.step).some((one) => isDeadLetterQueue(one, host, name));
}
