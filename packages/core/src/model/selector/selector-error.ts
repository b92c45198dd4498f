/** The reason why a text is not a valid selector. */
export interface SelectorError {
  /** The expected or found element, as text for people: one line of at most 150 characters, without the position. */
  readonly message: string;
  /** Offset in UTF-16 code units; the text's length if something is missing at the end. */
  readonly at: number;
}

/** Ends parsing at any depth. `parseSelector` catches it. */
export class SelectorFailure extends Error {
  readonly at: number;

  constructor(at: number, message: string) {
    super(message);
    this.at = at;
  }
}

const quotedLengthMax = 30;

/** Shortens a part of the text to one line for an error message. */
export function quoteSelectorPart(piece: string): string {
  const characters = Array.from(oneLine(piece));
  return characters.length > quotedLengthMax
    ? `${characters.slice(0, quotedLengthMax).join('')}...`
    : characters.join('');
}

const contextLength = 30;

/**
 * Returns the message, its column, and an excerpt of the text with a caret below that column:
 *
 * ```
 * selector, column 9: expected a value, found AND
 *   price > AND region = 'eu'
 *           ^
 * ```
 *
 * Columns count characters from 1. A line shows at most 72 characters of the text.
 */
export function explainSelectorError(text: string, error: SelectorError): string {
  const before = Array.from(oneLine(text.slice(0, error.at)));
  const behind = Array.from(oneLine(text.slice(error.at, error.at + 2 * contextLength + 2)));
  const lead = before.length > contextLength ? `...${before.slice(-contextLength).join('')}` : before.join('');
  const tail = behind.length > contextLength ? `${behind.slice(0, contextLength).join('')}...` : behind.join('');
  const place = `selector, column ${before.length + 1}: ${error.message}`;
  return `${place}\n  ${lead}${tail}\n  ${' '.repeat(Array.from(lead).length)}^`;
}

function oneLine(text: string): string {
  // oxlint-disable-next-line no-control-regex -- control characters are what it is about
  return text.replace(/[\u0000-\u001f\u007f\u2028\u2029]/g, ' ');
}
