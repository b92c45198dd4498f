import { parseJsonOrNull } from '@lockstep/kernel';

/** Notation in which a message body is shown. */
export type BodyForm = 'text' | 'json' | 'hex';

export interface Body {
  readonly bytes: Uint8Array;
  /** Null: the body is not text. */
  readonly text: string | null;
}

/** Returns the body of a message from the API. */
export function bodyOf(message: { readonly body?: string; readonly bodyBase64?: string }): Body {
  const { body, bodyBase64 } = message;
  if (bodyBase64 === undefined) return { bytes: new TextEncoder().encode(body ?? ''), text: body ?? '' };
  return { bytes: Uint8Array.from(atob(bodyBase64), (char) => char.charCodeAt(0)), text: null };
}

/** Returns the notation in which the body is shown first. */
export function usualForm(body: Body): BodyForm {
  return formsOf(body)[0]!;
}

export function formsOf({ text }: Body): readonly BodyForm[] {
  if (text === null) return ['hex'];
  return jsonText(text) === null ? ['text', 'hex'] : ['json', 'text', 'hex'];
}

export function shownAs(body: Body, form: BodyForm): string {
  if (form === 'hex' || body.text === null) return hexText(body.bytes);
  return form === 'json' ? (jsonText(body.text) ?? body.text) : body.text;
}

const jsonTokens = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
/** Deeper levels are not indented further, or the text would grow with the square of its length. */
const indentedLevelsMax = 40;

/**
 * Indents a JSON object or list; null: the text is neither. Only the blanks change. Parsing and writing it again would
 * round large numbers, sort numeric keys and drop repeated ones.
 */
function jsonText(text: string): string | null {
  if (!/^\s*[[{]/.test(text) || parseJsonOrNull(text) === null) return null;
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(Math.min(depth, indentedLevelsMax))}`;
  const indent = (token: string): string => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if (token === '{' || token === '[' || token === ',') return token + newLine();
    if (token === '}' || token === ']') return newLine() + token;
    return token === ':' ? ': ' : token;
  };
  return text.match(jsonTokens)!.map(indent).join('');
}

const lineBytes = 16;

/** `00000010  6f 72 64 65 72 …  order…`, sixteen bytes a line. */
export function hexText(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += lineBytes) {
    const part = [...bytes.subarray(at, at + lineBytes)];
    const hex = part.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const plain = part.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.')).join('');
    lines.push(`${at.toString(16).padStart(8, '0')}  ${hex.padEnd(lineBytes * 3 - 1)}  ${plain}`);
  }
  return lines.join('\n');
}
