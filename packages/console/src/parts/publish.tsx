import { isNamedTopic } from '@lockstep/kernel';
import { ask } from '../api/ask.ts';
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

/** Sends one message to a queue or a topic. */
export function publish(destination: string): void {
  const kind = isNamedTopic(destination) ? 'topics' : 'queues';
  openDialog({
    title: `Send a message to ${destination}`,
    action: 'Send',
    fields: (
      <>
        <Field label="Body">
          <textarea name="body" rows={6} />
        </Field>
        <Field label="Headers" hint="As in SEND, one per line, for example priority: 7">
          <textarea name="headers" rows={3} placeholder="content-type: application/json" />
        </Field>
      </>
    ),
    carryOut: async (fields) => {
      // Not trimmed, because surrounding blanks belong to the body.
      const body = fields.get('body') as string;
      const headers = parseHeaderLines(fieldText(fields, 'headers'));
      await ask('POST', `api/v1/${kind}/${encodeURIComponent(destination)}/messages`, { headers, body });
      return `The message was sent to ${destination}.`;
    },
  });
}
