import type { FeatureName } from '../simulation/features/names.ts';
import type { Mutant, SourceEdit } from './mutant.ts';

const dispatch = 'core/src/master/dispatch';
const queueDispatch = `${dispatch}/queue-dispatch.ts`;
const sequence = 'core/src/edge/nodes/proposal-sequence.ts';
const distribution = 'core/src/master/topics/topic-distribution.ts';

/** A bug that is tested with clients that use the broken feature. `faults`: the faults that reveal it. Default: all. */
function broken(
  name: string,
  feature: FeatureName,
  edits: readonly SourceEdit[],
  faults?: readonly string[],
): Mutant & { readonly edits: readonly SourceEdit[] } {
  const mutation = { features: [feature], ...(faults === undefined ? {} : { faults }) };
  return { name, mutation: () => mutation, edits };
}

/** Bugs in features for clients. This module must not load the edited code. */
export const featureMutants: readonly (Mutant & { readonly edits: readonly SourceEdit[] })[] = [
  broken('a reader that resumes is not told of removed messages', 'streams', [
    {
      file: 'core/src/edge/streams/stream-cursor.ts',
      from: 'through > 0 && through >= this.#offset',
      to: 'false',
    },
  ]),
  broken(
    'a topic retains one message too many',
    'retroactive subscribers',
    [
      {
        file: 'core/src/master/limits/excess-messages.ts',
        from: 'messages > (retain ||',
        to: 'messages > 1 + (retain ||',
      },
      { file: 'core/src/edge/streams/retained-replay.ts', from: '>= kept;', to: '> kept;' },
    ],
    ['transfer'],
  ),
  broken('a further claim replaces the named temporary queue', 'named replies', [
    {
      file: 'core/src/state/declarations/declaration-commands.ts',
      from: "known?.kind === 'temporary' && declaration.kind === 'temporary'",
      to: 'false',
    },
  ]),
  broken('a named temporary queue ends with its connection', 'named replies', [
    {
      file: 'core/src/master/declarations/unclaimed-temporaries.ts',
      from: 'claimWaitMs = 60_000',
      to: 'claimWaitMs = 0',
    },
  ]),
  broken('a typed selector reads strings as numbers', 'typed selectors', [
    {
      file: 'core/src/model/selector/values.ts',
      from: "isUnlike ? truthOf(operator === '<>')",
      to: "false ? truthOf(operator === '<>')",
    },
  ]),
  broken('all deliveries of a message have the same ack value', 'ack-timeout', [
    {
      file: 'stomp-server/src/session/subscribe/subscribe-handler.ts',
      from: 'if (added.isCumulative)',
      to: 'if (false)',
    },
  ]),
  broken('a node overlooks the data of a client, and misses its heart-beats', 'groups', [
    {
      file: 'stomp-server/src/connection/heart-beats.ts',
      from: 'const silentMs = nowMs - this.#receivedMs;',
      to: 'const silentMs = this.#silenceMsMax;',
    },
  ]),
  broken('a pull is answered as empty before the master has searched', 'pulls', [
    {
      file: 'core/src/master/nodes/grants.ts',
      from: 'if (grant.isOpen && this.#hasSearched(grant))',
      to: 'if (grant.isOpen)',
    },
  ]),
  broken('a waiting pull is not repeated for the next master', 'pulls', [
    { file: 'core/src/edge/nodes/master-attachment.ts', from: 'this.#parts.pulls.restart();', to: '' },
  ]),
  broken('a cancelled pull still gets a message', 'pulls', [
    {
      file: 'core/src/edge/queues/pull-state.ts',
      from: 'this.isInTransit = this.waiting !== null;',
      to: 'this.isInTransit = true;',
    },
  ]),
  broken('the next master does not learn of kept messages', 'pulls', [
    { file: 'core/src/edge/queues/queue-subscriptions.ts', from: 'of consumer.listKept())', to: 'of [])' },
  ]),
  broken('the last seen message returns unmarked', 'pulls', [
    {
      file: 'stomp-server/src/session/subscribe/subscription.ts',
      from: 'order > seenOrder',
      to: 'order >= seenOrder',
    },
  ]),
  broken('expired messages are delivered', 'expiry', [
    { file: queueDispatch, from: 'if (expiresAtMs !== 0 && expiresAtMs <= nowMs)', to: 'if (nowMs < 0)' },
    {
      file: 'core/src/master/queues/expiry.ts',
      from: 'if (expired.length > 0 && ',
      to: 'if (expired.length < 0 && ',
    },
    {
      file: 'core/src/edge/edge.ts',
      from: 'if (expiresAtMs !== 0 && expiresAtMs <= this.#options.wallMs()) {',
      to: 'if (expiresAtMs < 0) {',
    },
  ]),
  broken('delayed messages are delivered at once', 'schedules', [
    { file: queueDispatch, from: 'if (notBeforeMs <= nowMs)', to: 'if (notBeforeMs > 0)' },
  ]),
  broken('missed times of a schedule are omitted', 'schedules', [
    {
      file: 'core/src/master/schedules/schedules.ts',
      from: 'nextRun(schedule, message.timestampMs, dueMs, nowMs)',
      to: 'nextRun(schedule, message.timestampMs, Math.max(dueMs, nowMs), nowMs)',
    },
  ]),
  broken(
    'a new master uses its own clock',
    'expiry',
    [
      {
        file: 'core/src/time/broker-time.ts',
        from: 'Math.max(nowMs, wasKnown ? openedMs : loggedMs)',
        to: 'Math.max(nowMs, this.#clocks.wallMs())',
      },
    ],
    ['transfer', 'clockJump'],
  ),
  broken('any consumer gets the messages of a group', 'groups', [
    {
      file: `${dispatch}/message-groups.ts`,
      from: 'if (inFlight === 0 && !isActive(owner)) return',
      to: 'if (owner !== consumer) return',
    },
  ]),
  broken('selectors match all messages', 'selectors', [
    { file: `${dispatch}/message-picker.ts`, from: 'if (view.filter === null)', to: 'if (view !== null)' },
  ]),
  broken('a message in two queues is deleted with its first settlement', 'composite SENDs', [
    { file: 'core/src/state/messages/message-store.ts', from: 'return references === 1;', to: 'return true;' },
  ]),
  broken('topic messages are sent again after transactions', 'durable subscriptions', [
    { file: sequence, from: 'publishBefore(proposal.number);', to: '' },
  ]),
  broken('a topic message is complete when it is forwarded', 'plain subscribers', [
    { file: distribution, from: 'number = Math.min(number, connection.confirmed);', to: ';' },
  ]),
  broken('an absent node does not get topic messages through the log', 'plain subscribers', [
    { file: distribution, from: 'if (options.servingNodes().some(', to: 'if ([].some(' },
  ]),
  broken('a forwarded topic message overtakes those in the log', 'plain subscribers', [
    { file: distribution, from: 'applied: this.#barrier', to: 'applied: 0' },
  ]),
  broken(
    'a snapshot skips topic messages without an ERROR',
    'plain subscribers',
    [{ file: 'core/src/edge/edge.ts', from: "this.closeTopicSubscribers('this node was too", to: "void ('" }],
    ['isolate'],
  ),
];
