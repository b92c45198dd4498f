/** The manual's table of contents and the text for its search. */

export interface Chapter {
  readonly title: string;
  /** Paths from the root of the repository. */
  readonly pages: readonly string[];
}

/** Returns the pages below the folder to which its index, or a part of that index, links. */
export function linkedPages(index: string, folder: string): readonly string[] {
  return Array.from(index.matchAll(/\]\((\w[^)#]*\.md)/g), ([, path]) => `${folder}/${path}`);
}

/** Reads `docs/README.md`: each of its headings, with the pages of `docs` that it links to and no earlier heading does. */
export function chaptersOf(index: string): readonly Chapter[] {
  const listed = new Set<string>();
  return index
    .split(/^## /m)
    .slice(1)
    .map((section) => {
      const pages = linkedPages(section, 'docs').filter((path) => !listed.has(path) && listed.add(path));
      return { title: section.slice(0, section.indexOf('\n')), pages };
    });
}

const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };

function textOf(html: string): string {
  return html
    .replaceAll(/<[^>]*>/g, '')
    .replaceAll(/&(amp|lt|gt|quot|#39);/g, (_, name: string) => entities[name]!)
    .replaceAll(/\s+/g, ' ')
    .trim();
}

/** Divides a rendered page at its headings. `address` is relative to `docs`. The console's `manual-search.ts` reads the result. */
export function sectionsOf(address: string, html: string): readonly object[] {
  const sections = [...html.matchAll(/<h[1-3] id="([^"]*)">(.*?)<\/h[1-3]>(.*?)(?=<h[1-3] id=|$)/gs)];
  const page = textOf(sections[0]?.[2] ?? address);
  return sections.map(([, id, heading = '', content = '']) => {
    return { href: `${address}#${id}`, page, heading: textOf(heading), text: textOf(content) };
  });
}
