import type MiniSearch from 'minisearch';

/** An entry of `docs/search.json`, which `scripts/package/manual-index.ts` writes. */
interface Section {
  /** Relative to that file. */
  readonly href: string;
  readonly page: string;
  readonly heading: string;
  readonly text: string;
}

const resultsMax = 20;
const excerptLength = 200;

/** These words are in every page, and as prefixes they would match many more. */
const stopWords: ReadonlySet<string> = new Set('a an the to of for in on is do i my how'.split(' '));

/** How much a folder of the manual counts. Most readers operate Lockstep, and few develop it. */
const folderWeights: Readonly<Record<string, number>> = { operate: 1.5, start: 1.5, internals: 0.3 };
/** A page that is about the words ranks above a section that mentions them in its heading. */
const pageWeight = 2;

/** A word with hyphens also counts as one word, so that "failover" finds "fail-over". */
function wordsOf(text: string): string[] {
  const words = text.split(/[^\p{L}\p{N}-]+/u);
  return words.flatMap((word) => (word.includes('-') ? [...word.split('-'), word.replaceAll('-', '')] : [word]));
}

async function loadIndex(url: URL): Promise<MiniSearch<Section>> {
  const [{ default: Index }, response] = await Promise.all([import('minisearch'), fetch(url)]);
  const fields = ['page', 'heading', 'text'];
  const index = new Index<Section>({
    idField: 'href',
    fields,
    storeFields: fields,
    tokenize: wordsOf,
    processTerm: (term) => (term === '' || stopWords.has(term.toLowerCase()) ? null : term.toLowerCase()),
    searchOptions: {
      prefix: true,
      boost: { heading: 4, page: 2 },
      boostDocument: (href: string, _term, section) =>
        (folderWeights[href.split('/')[0]!] ?? 1) * (section?.['heading'] === section?.['page'] ? pageWeight : 1),
    },
  });
  await index.addAllAsync((await response.json()) as readonly Section[], { chunkSize: 100 });
  return index;
}

function element(tag: string, ...children: readonly (Node | string)[]): HTMLElement {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

/** Returns the text around the first of the terms, which is marked. */
function excerptOf(text: string, terms: readonly string[]): HTMLElement {
  const lower = text.toLowerCase();
  const term = terms.find((one) => lower.includes(one)) ?? '';
  const at = lower.indexOf(term);
  const [from, end] = [Math.max(0, at - excerptLength / 3), at + term.length];
  const before = `${from > 0 ? '…' : ''}${text.slice(from, at)}`;
  const after = `${text.slice(end, from + excerptLength)}${from + excerptLength < text.length ? '…' : ''}`;
  return element('p', before, element('mark', text.slice(at, end)), after);
}

function resultsOf(index: MiniSearch<Section>, query: string, base: URL): HTMLElement {
  const withAll = index.search(query, { combineWith: 'AND' });
  const found = withAll.length > 0 ? withAll : index.search(query, { fuzzy: 0.2 });
  if (found.length === 0) return element('p', 'No page has these words.');
  const items = found.slice(0, resultsMax).map((result) => {
    const { page, heading, text } = result as unknown as Section;
    const link = element('a', heading === page ? page : `${page} › ${heading}`);
    link.setAttribute('href', new URL(String(result.id), base).href);
    return element('li', link, excerptOf(text, result.terms));
  });
  return element('ol', ...items);
}

/** Searches the manual in the browser. The results replace the page while the field has text. */
export function startSearch(field: HTMLInputElement, results: HTMLElement): void {
  const url = new URL(field.dataset['index']!, location.href);
  let loading: Promise<MiniSearch<Section>> | null = null;
  const update = async (): Promise<void> => {
    results.hidden = field.value.trim() === '';
    if (results.hidden) return;
    if (loading === null) results.replaceChildren(element('p', 'Searching…'));
    const index = await (loading ??= loadIndex(url)).catch(() => (loading = null));
    const failure = 'The search could not be loaded, because this node does not answer.';
    const shown = index === null ? element('p', failure) : resultsOf(index, field.value, url);
    results.replaceChildren(element('h1', 'Search'), shown);
  };
  // The query belongs to the entry in the browser's history, so that Back returns to the results.
  field.addEventListener('input', () => {
    history.replaceState(field.value, '');
    void update();
  });
  const restore = (): void => {
    field.value = typeof history.state === 'string' ? history.state : '';
    void update();
  };
  addEventListener('pageshow', restore);
  addEventListener('popstate', restore);
  field.addEventListener('keydown', ({ key }) => key === 'Enter' && results.querySelector('a')?.click());
  // A result may link to a heading of the current page. The browser then loads no new page, so the results must be
  // hidden here.
  results.addEventListener('click', ({ target }) => {
    if (!(target instanceof HTMLAnchorElement)) return;
    field.value = '';
    results.hidden = true;
  });
}
