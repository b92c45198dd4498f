import { shapeOf } from '../law-check.ts';
import type { LawCheck, Message, Peer, Scene } from '../law-check.ts';
import { ordinaryUser } from '../run.ts';
import { isGranted, meaningsNow } from './grants.ts';

/** The broker keeps some things for two seconds after their last client has left. */
export const goneAfterMs = 2500;
/** The default of `limits.sendWait`. No run has a higher value. */
const sendWaitMs = 30_000;

/** Refusals that follow from the frame and the settings alone. Leaving them out only saves replays. */
const ofFrameAlone =
  /: (?:bad|no such|a wildcard|no access to|queue argument|unknown|user-id)|not supported|had no client-id|is no topic|is a topic|default virtual host|maxConnections/;

/** The exceptions, which the manual lists in "What users share". */
const ofSharedDestination: readonly RegExp[] = [
  // A user who may declare a queue chooses its kind and limits for all users.
  /is a stream|is no stream|differs from the stream's|a stream needs a subscription of its own/,
  // A queue with messages stays a queue, and has no limits of a stream.
  /it has messages or consumers, and cannot become a stream|: x-max-age:\S+, but \S+ is a queue$/,
  // An exclusive queue ends with its connection, and would take the messages of other users with it.
  /it has messages or consumers, and can't become exclusive/,
  // The owner of a durable subscription chooses its kind.
  /a durable subscription has no offsets/,
  // Another user has a private durable subscription with the same name and topics.
  /it belongs to another user, .*; use another name/,
  // A reader has bound `A::Q` to the topic `A`. The other users of `A::Q` then need the permissions for that topic.
  /\/queue\/(\S+?)::.* has no (?:read|write) permission for \/topic\/\1$/,
  // The messages of other users take room. That is the subject of the law of bounds.
  /is full/,
];

/** The frame would turn another user's subscription to the same topic into a stream, or change its selector. */
function changesKindOfDurable(scene: Scene, { headers }: Message, refusal: string): boolean {
  const isOfSameTopic = refusal.endsWith(` has no admin permission for ${headers['destination']}`);
  const selects = (one: Message['headers']): boolean =>
    one['x-queue-name'] === headers['x-queue-name'] && ('selector' in one || 'x-stream-filter' in one);
  const hasSelector = scene.peers.some(({ sent }) => sent.some((frame) => selects(frame.headers)));
  const changes = headers['x-queue-type'] === 'stream' || hasSelector;
  return changes && refusal.includes('belongs to another user') && isOfSameTopic;
}

/** Whether a user is refused because of other users who have long left. */
export function checkLeftovers(scene: Scene): LawCheck {
  /** When each fuzz user last had a connection. */
  const presentMs = new Map<string, number>();
  /** The SENDs that have no answer yet, by their `receipt`. */
  const openSends = new Map<string, { readonly sender: Peer; readonly sentMs: number }>();

  /** If a client leaves while its SEND waits for room, its session keeps the client-id until that wait is over. */
  const isIdOfWaitingSender = ({ broker, host }: Peer, refusal: string): boolean =>
    [...openSends.values()].some(
      ({ sender, sentMs }) =>
        sender.broker === broker &&
        sender.host === host &&
        scene.nowMs - sentMs < sendWaitMs &&
        refusal.includes(`client-id ${sender.sent[0]!.headers['client-id']} is in use`),
    );

  const lacksPermission = (peer: Peer, { command, headers }: Message): boolean => {
    const may = (name: string): boolean =>
      isGranted(scene, peer, (rights) => rights.may(command === 'SEND' ? 'write' : 'read', peer.host, name));
    return (
      /^(?:SEND|SUBSCRIBE)$/.test(command) &&
      !meaningsNow(scene, peer, { command, headers }).every((names) => names.some(may))
    );
  };

  return {
    stepEnded(_step, actor) {
      for (const { user } of [...scene.peers.filter(({ isOpen }) => isOpen), ...(actor ? [actor] : [])])
        if (user !== ordinaryUser) presentMs.set(user, scene.nowMs);
    },
    sent(sender, { command, step }) {
      if (command === 'SEND') openSends.set(String(step), { sender, sentMs: scene.nowMs });
    },
    received(peer, { command, headers: { message = '', 'receipt-id': receipt = '' } }) {
      openSends.delete(receipt);
      const { user } = peer;
      if (command !== 'ERROR' || user === ordinaryUser) return;
      const { steps, clients } = scene.run;
      const isExcused =
        [...presentMs].some(([other, ms]) => other !== user && scene.nowMs - ms < goneAfterMs) ||
        [ofFrameAlone, ...ofSharedDestination].some((refusal) => refusal.test(message)) ||
        // In a replay without the other users' steps, a placeholder would stand for another value.
        /\{(?:own|seen|queue) /.test(JSON.stringify(steps[scene.step])) ||
        // Only an empty queue can become a stream, so the consumers of others decide whether `create` is needed.
        (message.endsWith('has no create permission') && 'x-queue-type' in peer.sent.at(-1)!.headers) ||
        changesKindOfDurable(scene, peer.sent.at(-1)!, message) ||
        isIdOfWaitingSender(peer, message) ||
        lacksPermission(peer, peer.sent.at(-1)!);
      const ofOthers = (isExcused ? [] : steps.slice(0, scene.step)).flatMap((step, index) =>
        step.kind === 'frame' && clients[step.client]?.user !== user ? [index] : [],
      );
      scene.report({
        rule: 'nobody leaves something behind that shuts another user out',
        shape: shapeOf(message.replace(/\S*\/\S*/g, 'D')),
        detail: `${user} is refused, but not without the earlier frames of other users: ${message}`,
        cause: { steps: ofOthers, subject: user },
      });
    },
  };
}
