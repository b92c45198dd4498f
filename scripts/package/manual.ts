import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';

import { Marked } from 'marked';
import { gfmHeadingId } from 'marked-gfm-heading-id';
import type { Plugin } from 'vite';

import { chaptersOf, linkedPages, sectionsOf } from './manual-index.ts';

/** Files outside `docs/` come along if a page links to them. Links to other files, such as tests, become text. */
const shipped = /^(?:docs\/|deploy\/|examples\/|[A-Z]+\.md$|LICENSE$)/;

const searchFile = 'docs/search.json';

/**
 * Renders `docs/` to pages with the look of the console. A page keeps the path of its source, such as
 * `docs/operate/networks.md`, so the paths in the program's messages are also addresses at the admin port.
 */
export function renderManual(root: string): Plugin {
  return {
    name: 'manual',
    // After vite has added the style sheet to the bundle.
    enforce: 'post',
    generateBundle(_options, bundle) {
      const style = Object.keys(bundle).find((name) => name.endsWith('.css'))!;
      const script = Object.values(bundle).find((file) => file.type === 'chunk' && file.name === 'manual')!.fileName;
      const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' });
      // The loop also visits the files that it adds.
      const files = new Set(
        pages.filter((name) => name.endsWith('.md')).map((name) => `docs/${name.replaceAll('\\', '/')}`),
      );
      const chapters = readChapters(root);
      const sections: object[] = [];
      for (const path of files) {
        const content = readFileSync(join(root, path));
        const linkTo = (target: string): string => posix.relative(posix.dirname(addressOf(path)), target);
        const resolve = (href: string): string | null => {
          const [target = '', anchor] = href.split('#');
          if (target === '' || URL.canParse(href)) return href;
          const file = findFile(root, posix.join(posix.dirname(path), decodeURI(target)));
          if (file === null) return null;
          files.add(file);
          return linkTo(addressOf(file)) + (anchor === undefined ? '' : `#${anchor}`);
        };
        const html = path.endsWith('.md') ? renderContent(content.toString(), resolve) : null;
        if (html !== null && path.startsWith('docs/')) sections.push(...sectionsOf(path.slice('docs/'.length), html));
        const contents = renderContents(chapters, path, linkTo);
        const source = html === null ? content : renderPage(html, contents, { style, script, linkTo });
        this.emitFile({ type: 'asset', fileName: addressOf(path), source });
      }
      this.emitFile({ type: 'asset', fileName: searchFile, source: JSON.stringify(sections) });
    },
  };
}

function addressOf(path: string): string {
  return path.startsWith('docs/') ? path : `docs/repository/${path}`;
}

/** A folder stands for its README. Returns null if the file is not part of the manual. */
function findFile(root: string, path: string): string | null {
  const file =
    statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() === true
      ? posix.join(path, 'README.md')
      : path;
  return shipped.test(file) && existsSync(join(root, file)) ? file : null;
}

interface Frame {
  /** Paths from the root of the admin port. */
  readonly style: string;
  readonly script: string;
  /** Makes such a path relative to the page, because a proxy may serve the port below a path of its own. */
  readonly linkTo: (path: string) => string;
}

interface TitledChapter {
  readonly title: string;
  /** Titles are HTML. */
  readonly pages: readonly { readonly path: string; readonly title: string }[];
}

function readChapters(root: string): readonly TitledChapter[] {
  const read = (path: string): string => readFileSync(join(root, path), 'utf8');
  const titleOf = (path: string): string =>
    new Marked().parseInline(/^# ([^:\n]*)/m.exec(read(path))?.[1] ?? path, { async: false });
  const withSubpages = (path: string): readonly string[] =>
    path.endsWith('/README.md') ? [path, ...new Set(linkedPages(read(path), posix.dirname(path)))] : [path];
  return chaptersOf(read('docs/README.md')).map(({ title, pages }) => ({
    title,
    pages: pages.flatMap(withSubpages).map((path) => ({ path, title: titleOf(path) })),
  }));
}

/** Only the chapter of the current page is open. */
function renderContents(chapters: readonly TitledChapter[], current: string, linkTo: Frame['linkTo']): string {
  const rendered = chapters.map(({ title, pages }) => {
    const links = pages.map(
      (page) =>
        `<a href="${linkTo(page.path)}"${page.path === current ? ' aria-current="page"' : ''}>${page.title}</a>`,
    );
    const isOpen = pages.some(({ path }) => path === current);
    return `<details${isOpen ? ' open' : ''}><summary>${title}</summary>${links.join('')}</details>`;
  });
  return rendered.join('\n');
}

function renderContent(markdown: string, resolve: (href: string) => string | null): string {
  const marked = new Marked(gfmHeadingId(), {
    walkTokens(token) {
      if (token.type !== 'link' && token.type !== 'image') return;
      const href = resolve(String(token.href));
      Object.assign(token, href === null ? { type: 'text' } : { href });
    },
  });
  // What scrolls sideways must be reachable with the keyboard.
  return marked.parse(markdown, { async: false }).replaceAll(/<(pre|table)>/g, '<$1 tabindex="0">');
}

function renderPage(content: string, contents: string, frame: Frame): string {
  const title = /<h1[^>]*>(.*?)<\/h1>/.exec(content)?.[1]?.replaceAll(/<[^>]*>/g, '') ?? 'Manual';
  const { style, script, linkTo } = frame;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · Lockstep</title>
<link rel="icon" href="${linkTo('icon.svg')}" type="image/svg+xml">
<link rel="stylesheet" href="${linkTo(style)}">
<script type="module" src="${linkTo(script)}"></script>
</head>
<body class="manual">
<header><b>Lockstep</b> <a href="${linkTo('docs/README.md')}">Manual</a> <a href="${linkTo('.')}/">Console</a>
<button type="button" aria-expanded="false">Contents</button>
<input type="search" aria-label="Search the manual" placeholder="Search the manual" data-index="${linkTo(searchFile)}"></header>
<nav class="contents" aria-label="Contents">
${contents}
</nav>
<main>
<section class="results" aria-label="Search results" hidden></section>
<article>
${content}</article>
</main>
</body>
</html>
`;
}
