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

/** The last message that the broker has not confirmed. If the user sends it again, it keeps its duplicate id. */
let unconfirmed: { readonly content: string; readonly id: string } | null = null;

function duplicateIdOf(content: string): string {
  if (unconfirmed?.content !== content) {
    // `randomUUID` does not exist in a page without HTTPS.
    const random = Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36));
    unconfirmed = { content, id: `console-${random.join('-')}` };
  }
  return unconfirmed.id;
}

async function send(destination: string, fields: FormData): Promise<string> {
  // Not trimmed, because surrounding blanks belong to the body.
  const body = fields.get('body') as string;
  const given = parseHeaderLines(fieldText(fields, 'headers'));
  const headers = duplicateIdHeaders.some((name) => name in given)
    ? given
    : { ...given, 'duplicate-id': duplicateIdOf(JSON.stringify([destination, given, body])) };
  const kind = isNamedTopic(destination) ? 'topics' : 'queues';
  try {
    await ask('POST', `api/v1/${kind}/${encodeURIComponent(destination)}/messages`, { headers, body });
  } catch (error) {
    if (!(error instanceof ApiError) || ![0, unknownOutcomeStatus].includes(error.status)) throw error;
    const advice = 'send the message again without a change: the broker recognises a repetition';
    throw new Error(`${error.message}\n${advice}`, { cause: error });
  }
  unconfirmed = null;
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
  openDialog({
    title: `Send a message to ${destination}`,
    action: 'Send',
    fields: <MessageFields />,
    carryOut: (fields) => send(destination, fields),
  });
}

/** Sends one message to a queue that the user names, and that need not exist. */
export function publishToAnyQueue(): void {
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
    carryOut: (fields) => send(withDefaultKind('queue', fieldText(fields, 'queue')), fields),
  });
}
