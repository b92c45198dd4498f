/** Returns a body that begins with the message's id, and repeats it until the body is at least `bytes` long. */
export function bodyOf(id: string, bytes: number): string {
  return id.length >= bytes ? id : `${id}\n`.padEnd(bytes, `${id} `);
}

/**
 * The id of the message whose body this is. A body with bytes of another message gets an id that nobody has sent, and so
 * breaks the rule `phantoms`.
 */
export function idOf(body: Buffer): string {
  const text = body.toString();
  const [id = ''] = text.split('\n', 1);
  return text === bodyOf(id, text.length) ? id : `${id} with a changed body`;
}

/** Begins the body of a message that only tests a route, and is not recorded. */
export const probePrefix = 'probe from ';
