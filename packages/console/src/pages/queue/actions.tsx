import type {
  ContentsView,
  MessageView,
  Page,
  QueueAdminDone,
  QueueAdminView,
  SubscriptionView,
} from '@lockstep/admin/types';
import { isDurableQueue } from '@lockstep/kernel';
import type { JSX } from 'preact';

import { ask } from '../../api/ask.ts';
import type { Method } from '../../api/ask.ts';
import { bytesText, countText, numberText } from '../../format.ts';
import { openDialog } from '../../parts/dialog.tsx';
import { Field, fieldText } from '../../parts/field.tsx';
import { confirmLoss } from '../../parts/loss-dialog.tsx';
import { notify } from '../../parts/notices.tsx';
import { go } from '../../route.ts';
import { hasHosts } from '../../virtual-host.ts';
import { refreshAll } from '../../api/polled-resource.ts';

/** Sends the request, and shows its warning. */
async function request(method: Method, path: string, body: object = {}): Promise<QueueAdminDone> {
  const { value } = await ask<QueueAdminDone>(method, path, body);
  if (value.warning !== undefined) notify(`Warning: ${value.warning}`);
  return value;
}

/** Like `request`, and returns the number of affected messages. */
async function order(method: Method, path: string, body: object = {}): Promise<number> {
  return (await request(method, path, body)).messages;
}

/**
 * Sends a move or a retry with the choice of `LimitsChoice`. If messages have stayed, the dialog stays open with the
 * reason, because a notice disappears.
 */
async function move(
  path: string,
  fields: FormData,
  describe: (moved: number) => string,
  body: object = {},
): Promise<string> {
  const query = fields.has('ignoreLimits') ? '?ignoreLimits=true' : '';
  const { messages, stayed, warning } = (await ask<QueueAdminDone>('POST', path + query, body)).value;
  if (stayed !== undefined) {
    refreshAll();
    throw new Error(`${describe(messages)}\n${warning}`);
  }
  if (warning !== undefined) notify(`Warning: ${warning}`);
  return describe(messages);
}

function LimitsChoice(): JSX.Element {
  return (
    <label class="check">
      <input type="checkbox" name="ignoreLimits" /> Ignore limits. A full queue may then destroy its oldest messages.
    </label>
  );
}

export function queuePath(queue: string): string {
  return `api/v1/queues/${encodeURIComponent(queue)}`;
}

export function confirmRetryAll(): void {
  openDialog({
    title: 'Retry all dead letters',
    text: `Every dead letter of this ${hasHosts() ? 'virtual host' : 'broker'} returns to its original queue and is delivered again, if that queue has room.`,
    action: 'Retry all',
    fields: <LimitsChoice />,
    carryOut: (fields) => move('api/v1/retry', fields, (moved) => `${countText(moved, 'dead letter')} moved back.`),
  });
}

export function confirmRetry(queue: string): void {
  openDialog({
    title: `Retry dead letters of ${queue}`,
    text: 'Dead letters in this queue, and dead letters that came from it, return to their original queues and are delivered again. Those for which their queue has no room stay.',
    action: 'Retry',
    fields: <LimitsChoice />,
    carryOut: (fields) =>
      move(
        `${queuePath(queue)}/retry`,
        fields,
        (moved) => `${countText(moved, 'dead letter')} of ${queue} moved back.`,
      ),
  });
}

export function confirmRetryMessage(queue: string, { id, deadLetter }: MessageView): void {
  const origin = deadLetter?.originalDestination;
  openDialog({
    title: `Retry message ${id}`,
    text: `This dead letter returns to ${origin} and is delivered again, if that queue has room.`,
    action: 'Retry',
    fields: <LimitsChoice />,
    carryOut: (fields) =>
      move(`${queuePath(queue)}/messages/${id}/retry`, fields, () => `Message ${id} moved back to ${origin}.`),
  });
}

export function confirmDeleteMessage(queue: string, { id }: MessageView): void {
  openDialog({
    title: `Delete message ${id}`,
    text: `This message of ${queue} will be deleted. This cannot be undone.`,
    action: 'Delete',
    isDangerous: true,
    carryOut: async () => {
      await order('DELETE', `${queuePath(queue)}/messages/${id}`);
      return `Message ${id} is deleted.`;
    },
  });
}

async function readContents(queue: string): Promise<ContentsView> {
  return (await ask<ContentsView>('GET', `${queuePath(queue)}/contents`)).value;
}

function describePurge({ ready, freedBytes, held }: ContentsView): string {
  const kept = held === 0 ? '' : ` Unacknowledged messages stay: ${numberText(held)}.`;
  const lost = `${countText(ready, 'message')} will be deleted. This cannot be undone.`;
  return `${lost} It frees ${bytesText(freedBytes)}.${kept} Messages that arrive from now on stay.`;
}

export function confirmPurge({ name }: QueueAdminView): void {
  confirmLoss({
    title: `Purge ${name}`,
    action: 'Purge',
    measure: () => readContents(name),
    describe: describePurge,
    carryOut: async ({ through, ready }, isLimit) => {
      const limit = isLimit ? `?through=${through}&messages=${ready}` : '';
      const purged = await order('DELETE', `${queuePath(name)}/messages${limit}`);
      return `${countText(purged, 'message')} purged from ${name}.`;
    },
  });
}

export function confirmMove({ name }: QueueAdminView): void {
  openDialog({
    title: `Move messages of ${name}`,
    text: 'Messages keep their id, order, priority and headers. A dead letter becomes an ordinary message: it loses its reason and its original queue, so it can no longer be retried. Unacknowledged messages stay here, and so do those for which the target has no room.',
    action: 'Move',
    fields: (
      <>
        <Field label="To queue">
          <input name="to" required autocomplete="off" />
        </Field>
        <Field
          label="Only those that match"
          hint="A selector, as in SUBSCRIBE: price > 10 AND region = 'eu'. Empty: all."
        >
          <input name="selector" autocomplete="off" />
        </Field>
        <Field label="At most" hint="Moves the oldest messages first. Empty: all.">
          <input name="count" type="number" min="1" />
        </Field>
        <LimitsChoice />
      </>
    ),
    carryOut: (fields) => {
      const to = fieldText(fields, 'to');
      const selector = fieldText(fields, 'selector') || null;
      const count = Number(fieldText(fields, 'count')) || null;
      const describe = (moved: number): string => `${countText(moved, 'message')} moved from ${name} to ${to}.`;
      return move(`${queuePath(name)}/move`, fields, describe, { to, selector, count });
    },
  });
}

export function confirmPause({ name }: QueueAdminView): void {
  openDialog({
    title: `Pause ${name}`,
    text: 'No messages are delivered until you resume the queue. Consumers keep their unacknowledged messages. Producers can still send, so the queue grows.',
    action: 'Pause',
    carryOut: async () => {
      await order('POST', `${queuePath(name)}/pause`);
      return `${name} is paused.`;
    },
  });
}

/** Needs no confirmation, because nothing is lost. */
export async function resumeQueue({ name }: QueueAdminView): Promise<void> {
  try {
    await order('POST', `${queuePath(name)}/resume`);
    notify(`${name} is resumed.`);
    refreshAll();
  } catch (error) {
    notify((error as Error).message);
  }
}

/**
 * Asks for the readers of a stream, which the master does not count. If the request fails, the result is 0, and the
 * broker itself refuses the deletion of a stream with readers.
 */
async function countReaders(stream: string): Promise<number> {
  const path = `api/v1/subscriptions?limit=1000&search=${encodeURIComponent(stream)}`;
  const page = await ask<Page<SubscriptionView>>('GET', path).catch(() => null);
  return page?.value.items.filter(({ destination }) => destination === stream).length ?? 0;
}

/** A queue just before its deletion. */
type Deletion = ContentsView & Pick<QueueAdminView, 'name' | 'consumers' | 'topic'> & { readonly readers: number };

async function measureDeletion(name: string): Promise<Deletion> {
  const [contents, { value }] = await Promise.all([readContents(name), ask<QueueAdminView>('GET', queuePath(name))]);
  const { consumers, topic, stream } = value;
  return { ...contents, name, consumers, topic, readers: stream === undefined ? 0 : await countReaders(name) };
}

/** A queue collects its topics for as long as it has consumers, so a deletion would only destroy its messages. */
function canDelete({ topic, consumers }: Deletion): boolean {
  return topic === null || consumers === 0;
}

function describeDeletion(deletion: Deletion): string {
  const { name, ready, held, consumers, topic, readers } = deletion;
  if (!canDelete(deletion))
    return `It has ${countText(consumers, 'consumer')}, and cannot be deleted: it would go on collecting ${topic}. Stop its consumers first.`;
  const messages = countText(ready + held, 'message');
  const lost = ready + held === 0 ? 'It is empty.' : `${messages} will be deleted with it. This cannot be undone.`;
  const consumed =
    consumers === 0
      ? ''
      : ` It has ${countText(consumers, 'consumer')}, whose unacknowledged messages are deleted, too.`;
  const read = readers === 0 ? '' : ` It has ${countText(readers, 'reader')}.`;
  const after = isDurableQueue(name)
    ? ' The durable subscription ends.'
    : consumers > 0
      ? ' The queue remains for as long as it has consumers.'
      : ' The next SEND or SUBSCRIBE creates it again.';
  const unbound =
    topic === null || isDurableQueue(name) ? '' : ` It stops collecting ${topic}, unless a policy says so.`;
  return lost + consumed + read + unbound + after;
}

export function confirmDelete({ name }: QueueAdminView): void {
  confirmLoss({
    title: `Delete ${name}`,
    action: 'Delete',
    measure: () => measureDeletion(name),
    describe: describeDeletion,
    isPossible: canDelete,
    carryOut: async ({ through, ready, held, consumers, readers }, isLimit) => {
      const limit = isLimit ? `&through=${through}&messages=${ready + held}` : '';
      const { messages, remains } = await request(
        'DELETE',
        `${queuePath(name)}?force=${consumers + readers > 0}${limit}`,
      );
      if (remains === true) return `${countText(messages, 'message')} of ${name} deleted. It still exists.`;
      go(isDurableQueue(name) ? '/subscriptions' : '/queues');
      return `${name} is deleted.`;
    },
  });
}
