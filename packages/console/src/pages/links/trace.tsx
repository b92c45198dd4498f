import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';

import type { Explanation } from '@lockstep/admin/types';

import { useResource } from '../../api/polled-resource.ts';
import { timeText } from '../../format.ts';
import { Explain } from '../../parts/explain.tsx';
import { destinationHref, route, setQuery } from '../../route.ts';
import { shortName } from '../queue-cells.tsx';

interface TraceProps {
  /** The broker of this page. */
  readonly broker: string;
  /** Called with the other brokers on the path of the message. */
  readonly onBrokers: (brokers: readonly string[]) => void;
}

/** Shows the path of a message over the brokers. Its id is part of the URL. */
export function Trace({ broker, onBrokers }: TraceProps): JSX.Element {
  const id = route.value.query['message'] ?? '';
  return (
    <section>
      <div class="head">
        <h2>Trace a message</h2>
        <input
          type="search"
          class="search"
          aria-label="Id of the message"
          placeholder="Id of the message"
          value={id}
          onInput={(event) => setQuery({ message: event.currentTarget.value.trim() })}
        />
      </div>
      {id !== '' && <Way key={id} id={id} broker={broker} onBrokers={onBrokers} />}
    </section>
  );
}

function Way({ id, broker, onBrokers }: TraceProps & { readonly id: string }): JSX.Element {
  const { value } = useResource<Explanation>(`api/v1/explain?subject=${encodeURIComponent(id)}`);
  const path = value?.trace?.path ?? [];
  const reasons = value?.reasons ?? [];
  // Brokers to which the message is being sent or was sent.
  const next = reasons.flatMap(({ code, broker: there }) =>
    (code === 'bound' || code === 'left') && typeof there === 'string' ? [there] : [],
  );
  const others = [...path, ...next];
  useEffect(() => {
    onBrokers(others);
    return () => onBrokers([]);
  }, [others.join()]);
  return (
    <>
      {value?.trace !== undefined && (
        <ol class="way" aria-label="Route">
          {path.map((one) => (
            <li key={one}>{one}</li>
          ))}
          <li>
            <b>{broker}</b>, {path.length === 0 ? 'where it was sent' : `since ${timeText(value.trace.arrivedMs)}`}, in{' '}
            <a href={destinationHref(value.trace.destination)}>{shortName(value.trace.destination)}</a>
          </li>
          {next.map((one) => (
            <li key={one}>{one} (next)</li>
          ))}
        </ol>
      )}
      <Explain subject={id} />
    </>
  );
}
