import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';

import { defaultHost } from '@lockstep/kernel';

import { sendAsGiven } from '../../api/ask.ts';
import type { Method } from '../../api/ask.ts';
import { bodyOf, shownAs, usualForm } from '../../body-forms.ts';
import { session } from '../../console-session.ts';
import { countText } from '../../format.ts';
import { openDialog } from '../../parts/dialog.tsx';
import { Field } from '../../parts/field.tsx';
import { notify } from '../../parts/notices.tsx';
import { currentHost } from '../../virtual-host.ts';
import { curlLine, fillPath, sampleBody } from './api-request.ts';
import type { ApiRequest } from './api-request.ts';
import type { ApiDescription, ApiOperation } from './open-api.ts';

const shownCharactersMax = 100_000;

interface TryProps {
  readonly method: Method;
  /** With parameters such as `{name}`. */
  readonly template: string;
  readonly operation: ApiOperation;
  readonly named: ApiDescription['components']['schemas'];
}

interface Answer {
  readonly head: string;
  readonly text: string;
}

async function fetchAnswer({ method, path, body }: ApiRequest): Promise<Answer> {
  const { response, text } = await sendAsGiven(method, path, body);
  const isCut = text.length > shownCharactersMax;
  const shown = bodyOf({ body: text.slice(0, shownCharactersMax) });
  const cut = isCut ? `, the first ${countText(shownCharactersMax, 'character')}` : '';
  return { head: `Status ${response.status}${cut}`, text: shownAs(shown, usualForm(shown)) };
}

/** Streams and files do not fit into the page. */
function hasTextAnswer({ responses }: ApiOperation): boolean {
  return Object.keys(responses['200']?.content ?? {}).some((type) =>
    /^(?:application\/json|text\/plain)(?:;|$)/.test(type),
  );
}

function confirmRequest(request: ApiRequest, summary: string, show: (answer: Answer) => void): void {
  openDialog({
    title: `${request.method} /${request.path}`,
    text: `${summary}. This is a real request to this broker. It has no preview, and what it deletes is lost.`,
    action: 'Send',
    isDangerous: true,
    carryOut: async () => {
      const answer = await fetchAnswer(request);
      show(answer);
      return `${answer.head}.`;
    },
  });
}

/** A form that sends a request of the API, and shows it as a line for `curl`. */
export function TryRequest({ method, template, operation, named }: TryProps): JSX.Element {
  const { parameters = [], requestBody, summary } = operation;
  const [values, setValues] = useState<Readonly<Record<string, string>>>(
    currentHost === defaultHost ? {} : { host: currentHost },
  );
  const [body, setBody] = useState(() => sampleBody(requestBody?.content['application/json']?.schema, named));
  const [answer, setAnswer] = useState<Answer | null>(null);
  const request = { method, path: fillPath(template, parameters, values), body: method === 'POST' ? body : undefined };
  const submit = (event: Event): void => {
    event.preventDefault();
    if (!hasTextAnswer(operation)) return;
    setAnswer(null);
    if (method !== 'GET') return confirmRequest(request, summary, setAnswer);
    fetchAnswer(request).then(setAnswer, (error: Error) => setAnswer({ head: 'No answer', text: error.message }));
  };
  return (
    <form class="try" onSubmit={submit}>
      <h2>Try it</h2>
      {parameters.map(({ name, required }) => (
        <Field key={name} label={name}>
          <input
            required={required}
            autocomplete="off"
            value={values[name] ?? ''}
            onInput={({ currentTarget: { value } }) => setValues((before) => ({ ...before, [name]: value }))}
          />
        </Field>
      ))}
      {requestBody !== undefined && (
        <Field label="Body">
          <textarea rows={3} value={body} onInput={({ currentTarget }) => setBody(currentTarget.value)} />
        </Field>
      )}
      <CurlLine line={curlLine(request, document.baseURI, session.value?.user ?? null)}>
        {hasTextAnswer(operation) && (
          <button type="submit" class="main">
            {method === 'GET' ? 'Send the request' : 'Send the request…'}
          </button>
        )}
      </CurlLine>
      <div aria-live="polite">{answer !== null && <h3>{answer.head}</h3>}</div>
      {answer !== null && (
        <pre class="answer" tabIndex={0}>
          {answer.text}
        </pre>
      )}
    </form>
  );
}

/** `children`: further buttons. */
function CurlLine({ line, children }: { readonly line: string; readonly children: JSX.Element | false }): JSX.Element {
  const shown = useRef<HTMLPreElement>(null);
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(line);
      notify('The line is copied.');
    } catch {
      // A page without HTTPS has no access to the clipboard.
      getSelection()?.selectAllChildren(shown.current!);
      notify('The line is selected. Copy it with the keyboard.');
    }
  };
  return (
    <>
      <pre class="curl" ref={shown}>
        {line}
      </pre>
      <p>
        {children}{' '}
        <button type="button" onClick={() => void copy()}>
          Copy as curl
        </button>
      </p>
    </>
  );
}
