import type { JSX } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';

import type { MessagesPage, MessageView } from '@lockstep/admin/types';

import { ask } from '../../api/ask.ts';
import { bodyOf, formsOf, shownAs, usualForm } from '../../body-forms.ts';
import type { BodyForm } from '../../body-forms.ts';
import { seesBroker } from '../../console-session.ts';
import { bytesText, countText } from '../../format.ts';
import { Explain } from '../../parts/explain.tsx';
import { confirmDeleteMessage, confirmRetryMessage, queuePath } from './actions.tsx';

/** Maximum length of the shown body. */
const bodyBytesMax = 1024 * 1024;

interface MessageDialogProps {
  readonly queue: string;
  /** The message from the list, with the beginning of its body. */
  readonly message: MessageView;
  /** Whether the user may retry and delete messages of the queue. */
  readonly mayManage: boolean;
  readonly onClose: () => void;
}

/** Shows a message: the reasons for its state, its headers and its body. */
export function MessageDialog({ queue, message: listed, mayManage, onClose }: MessageDialogProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const [whole, setWhole] = useState<MessageView | null>(null);
  useEffect(() => {
    dialog.current?.showModal();
    // A compressed map can be too long for the list although its body is not.
    const lacksEntries = listed.headers['jms-body'] === 'map' && listed.mapEntries === undefined;
    if (!listed.truncated && !lacksEntries) return;
    const path = `${queuePath(queue)}/messages?from=${listed.id}&limit=1&bytes=${bodyBytesMax}`;
    ask<MessagesPage>('GET', path).then(
      // If the message no longer exists, the answer contains the next one.
      ({ value }) => setWhole(value.messages.find(({ id }) => id === listed.id) ?? null),
      // The beginning of the body stays visible.
      () => {},
    );
  }, []);
  const message = whole ?? listed;
  const closeAnd = (confirm: typeof confirmRetryMessage): void => {
    dialog.current?.close();
    confirm(queue, message);
  };
  return (
    <dialog class="message" ref={dialog} aria-labelledby={titleId} onClose={onClose}>
      <div class="head">
        <h2 id={titleId}>Message {message.id}</h2>
        <button type="button" class="last" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </div>
      <Explain subject={message.id} queue={queue} />
      {message.deadLetter?.error !== undefined && (
        <>
          <h3>Error that the consumer reported</h3>
          <pre class="error" tabIndex={0}>
            {message.deadLetter.error}
          </pre>
        </>
      )}
      <div class="head">
        {seesBroker() && <a href={`#/links?message=${message.id}`}>Trace it between brokers</a>}
        {mayManage && message.state !== 'held' && (
          <div class="actions">
            {message.deadLetter !== null && message.deadLetter.lacksOrigin !== true && (
              <button type="button" onClick={() => closeAnd(confirmRetryMessage)}>
                Retry this message…
              </button>
            )}
            <button type="button" class="danger" onClick={() => closeAnd(confirmDeleteMessage)}>
              Delete this message…
            </button>
          </div>
        )}
      </div>
      <h3>Headers</h3>
      <table class="headers" aria-label="Headers">
        <tbody>
          {Object.entries(message.headers).map(([name, value]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>{value}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {message.mapEntries === undefined ? <BodyText message={message} /> : <MapEntries entries={message.mapEntries} />}
    </dialog>
  );
}

/** The body of a JMS map message. */
function MapEntries({ entries }: { readonly entries: NonNullable<MessageView['mapEntries']> }): JSX.Element {
  return (
    <>
      <h3>Map</h3>
      <table class="headers" aria-label="Map">
        <tbody>
          {entries.map(({ name, type, value }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>{value}</td>
              <td class="quiet">{type}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}

function BodyText({ message }: { readonly message: MessageView }): JSX.Element {
  const body = bodyOf(message);
  const [chosen, setChosen] = useState<BodyForm | null>(null);
  const form = chosen ?? usualForm(body);
  return (
    <>
      <div class="head">
        <h3>Body</h3>
        <span class="quiet">{bytesText(message.bodyBytes)}</span>
        <fieldset class="choice last">
          <legend>Show the body as</legend>
          {formsOf(body).map((one) => (
            <label key={one}>
              <input type="radio" name="form" checked={one === form} onChange={() => setChosen(one)} />
              {one}
            </label>
          ))}
        </fieldset>
      </div>
      {/* It scrolls, so the keyboard must get there. */}
      <pre tabIndex={0}>{shownAs(body, form)}</pre>
      {message.truncated && <p class="quiet">Only the first {countText(body.bytes.length, 'byte')} are shown.</p>}
    </>
  );
}
