/**
 * C0, DEL and C1, which terminals interpret; marks that change the direction of the following text; line and paragraph
 * separators.
 */
// oxlint-disable-next-line no-control-regex -- the expression must match control characters
const controls = /[\u0000-\u001F\u007F-\u009F\u061C\u200E\u200F\u2028-\u202E\u2066-\u2069]/g;
// oxlint-disable-next-line no-control-regex -- the same
const controlsInLine = /[\u0000-\u0008\u000B-\u001F\u007F-\u009F\u061C\u200E\u200F\u2028-\u202E\u2066-\u2069]/g;

/**
 * Makes external text safe for display: writes control and bidirectional characters as `\u{202e}`. The result has one
 * line.
 */
export function escapeControls(text: string): string {
  return text.replace(controls, (character) => `\\u{${codeOf(character)}}`);
}

/** Like `escapeControls`, for text with several lines: keeps line feeds and tabs. */
export function escapeControlsInLines(text: string): string {
  return text.replace(controlsInLine, (character) => `\\u{${codeOf(character)}}`);
}

/** Escapes control and bidirectional characters in JSON, without changing its meaning. */
export function escapeControlsInJson(json: string): string {
  return json.replace(controlsInLine, (character) => `\\u${codeOf(character).padStart(4, '0')}`);
}

/**
 * Quotes a word for a suggested command. The word may come from a client, and an operator copies the command into a
 * shell.
 */
export function quoteForShell(word: string): string {
  return /^[\w./=-]+$/.test(word) ? word : `'${word.replaceAll(/\p{Cc}/gu, '?').replaceAll("'", "'\\''")}'`;
}

function codeOf(character: string): string {
  return character.charCodeAt(0).toString(16);
}

/**
 * Replaces users and passcodes by `…` in a URI, or in several as in `failover:(…)`, even if they contain characters
 * that should be escaped.
 */
export function withoutCredentials(uri: string): string {
  if (!uri.includes('//')) return uri.replace(/^\S*@/, '…@');
  return uri.replace(/\/\/(?:(?!,[a-z+]+:\/\/)\S)*@/g, '//…@');
}

const quotedLengthMax = 60;

/** Sanitises the client's text for a message: one line, truncated. */
export function quoteForError(text: string): string {
  const clean = escapeControls(text);
  return clean.length > quotedLengthMax ? `${clean.slice(0, quotedLengthMax)}...` : clean;
}

export function describeUser(user: string | null): string {
  return user === null ? 'a client without a login' : `user ${quoteForError(user)}`;
}
