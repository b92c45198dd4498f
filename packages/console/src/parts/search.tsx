import type { JSX } from 'preact';

import { route, setQuery } from '../route.ts';

/** Filters the list below it. The search text is part of the URL, so it can be shared. */
export function Search({ label }: { readonly label: string }): JSX.Element {
  return (
    <input
      type="search"
      class="search"
      aria-label={label}
      placeholder={label}
      value={route.value.query['search'] ?? ''}
      onInput={(event) => setQuery({ search: event.currentTarget.value })}
    />
  );
}

/** Whether each word of the search occurs in at least one of the texts. */
export function isFound(...texts: readonly (string | null)[]): boolean {
  const words = (route.value.query['search'] ?? '').toLowerCase().split(/\s+/);
  const text = texts.join(' ').toLowerCase();
  return words.every((word) => text.includes(word));
}
