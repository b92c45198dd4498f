import { readFileSync } from 'node:fs';

const root = new URL('../../', import.meta.url);

/**
 * The code blocks of a page of the manual, which a test runs in order. The test checks that no block is left, so it has
 * tried every command.
 */
export class Guide {
  readonly #page: string;
  readonly #blocks: readonly string[];
  #taken = 0;

  /** `heading`: uses only this section and its subsections. */
  constructor(page: string, heading?: string) {
    this.#page = page;
    let text = readFileSync(new URL(page, root), 'utf8');
    if (heading !== undefined) {
      const found = new RegExp(`^(#+) ${heading}$`, 'm').exec(text);
      if (found === null) throw new Error(`${page} has no section ${heading}`);
      const rest = text.slice(found.index + found[0].length);
      const next = new RegExp(`^#{1,${found[1]!.length}} `, 'm').exec(rest.replace(/^ *```.*?^ *```/gms, blank));
      text = rest.slice(0, next?.index);
    }
    this.#blocks = [...text.matchAll(/^( *)```[^\n]*\n(.*?)^ *```$/gms)].map(([, indent = '', code = '']) =>
      code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
    );
  }

  /** Returns the next block, which must contain the text. */
  next(text: string): string {
    const block = this.#blocks[this.#taken++];
    if (block?.includes(text) === true) return block;
    throw new Error(`${this.#page}: block ${this.#taken} should contain ${text}, and is:\n${block}`);
  }

  /** The blocks that `next` has not returned yet. */
  get rest(): readonly string[] {
    return this.#blocks.slice(this.#taken);
  }
}

/** Replaces code by spaces, so that no line looks like a heading. */
function blank(code: string): string {
  return code.replaceAll(/[^\n]/g, ' ');
}
