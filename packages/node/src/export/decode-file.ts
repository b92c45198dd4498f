/**
 * Returns the encoding of a text file: UTF-8, or UTF-16, which some programs on Windows write. The file must begin with
 * a byte-order mark or an ASCII character.
 */
function encodingOf([first = 0, second = 0]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}

/** Returns the text of a file, without its byte-order mark. */
export function decodeFile(bytes: Uint8Array): string {
  return new TextDecoder(bytes.length < 2 ? 'utf-8' : encodingOf(bytes)).decode(bytes);
}

/**
 * Yields the lines of a text without their line ends (LF, or CR and LF). Node's readline is unsuitable: it also ends a
 * line at U+2028, which JSON contains unescaped.
 */
export async function* readLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string, void> {
  let decoder: InstanceType<typeof TextDecoder> | null = null;
  // A long line arrives in many chunks.
  let parts: string[] = [];
  for await (const chunk of chunks) {
    decoder ??= new TextDecoder(chunk.length < 2 ? 'utf-8' : encodingOf(chunk));
    const [first, ...more] = decoder.decode(chunk, { stream: true }).split('\n') as [string, ...string[]];
    parts.push(first);
    for (const next of more) {
      yield whole(parts);
      parts = [next];
    }
  }
  const last = whole(parts);
  if (last !== '') yield last;
}

function whole(parts: readonly string[]): string {
  const line = parts.join('');
  return line.endsWith('\r') ? line.slice(0, -1) : line;
}
