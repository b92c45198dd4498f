import type { JSX } from 'preact';

import { isNamedTopic, withDefaultKind } from '@lockstep/kernel';

import { ApiError, ask } from '../api/ask.ts';
import { openDialog } from './dialog.tsx';
import { Field, fieldText } from './field.tsx';

/** `priority: 7`, one a line, as in a STOMP frame. @throws Error with what is wrong */
export function parseHeaderLines(text: string): Readonly<Record<string, string>> {
  const headers: Record<string, string> = {};
  for (const line of text.split('\n')) {
    if (line.trim() === '') continue;
    const colon = line.indexOf(':');
    if (colon < 1) throw new Error(`Write headers as NAME: VALUE, one per line. This line is different: ${line}`);
    headers[line.slice(0, colon).trim()] = line.slice(colon + 1).trim();
  }
  return headers;
}

/** HTTP status of a message that may or may not have been stored. */
const unknownOutcomeStatus = 504;

/** The headers with which a user can give the duplicate id. */
const duplicateIdHeaders = ['duplicate-id', '_AMQ_DUPL_ID'];

/**
 * The duplicate ids of one dialog, by the contents of its messages. A message that is sent again from the same dialog is
 * a repetition. In another dialog, it is a new message.
 */
type DuplicateIds = Map<string, string>;

function duplicateIdOf(ids: DuplicateIds, content: string): string {
  // `randomUUID` does not exist in a page without HTTPS.
  const random = Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36));
  const id = ids.get(content) ?? `console-${random.join('-')}`;
  ids.set(content, id);
  return id;
}

async function send(destination: string, fields: FormData, ids: DuplicateIds): Promise<string> {
  // Not trimmed, because surrounding blanks belong to the body.
  const body = fields.get('body') as string;
  const given = parseHeaderLines(fieldText(fields, 'headers'));
  const headers = duplicateIdHeaders.some((name) => name in given)
    ? given
    : { ...given, 'duplicate-id': duplicateIdOf(ids, JSON.stringify([destination, given, body])) };
  const kind = isNamedTopic(destination) ? 'topics' : 'queues';
  try {
    await ask('POST', `api/v1/${kind}/${encodeURIComponent(destination)}/messages`, { headers, body });
  } catch (error) {
    if (!(error instanceof ApiError) || ![0, unknownOutcomeStatus].includes(error.status)) throw error;
    const advice = 'send the message again from this dialog, without a change: the broker recognises a repetition';
    throw new Error(`${error.message}\n${advice}`, { cause: error });
  }
  return `The message was sent to ${destination}.`;
}

function MessageFields(): JSX.Element {
  return (
    <>
      <Field label="Body">
        <textarea name="body" rows={6} />
      </Field>
      <Field label="Headers" hint="As in SEND, one per line, for example priority: 7">
        <textarea name="headers" rows={3} placeholder="content-type: application/json" />
      </Field>
    </>
  );
}

/** Sends one message to a queue or a topic. */
export function publish(destination: string): void {
  const ids: DuplicateIds = new Map();
  openDialog({
    title: `Send a message to ${destination}`,
    action: 'Send',
    fields: <MessageFields />,
    carryOut: (fields) => send(destination, fields, ids),
  });
}

/** Sends one message to a queue that the user names, and that need not exist. */
export function publishToAnyQueue(): void {
  const ids: DuplicateIds = new Map();
  openDialog({
    title: 'Send a message',
    action: 'Send',
    fields: (
      <>
        <Field label="Queue" hint="The first message creates the queue.">
          <input name="queue" required autocomplete="off" />
        </Field>
        <MessageFields />
      </>
    ),
    carryOut: (fields) => send(withDefaultKind('queue', fieldText(fields, 'queue')), fields, ids),
  });
}
