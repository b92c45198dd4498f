/** Returns a body that begins with the message's id, and is at least `bytes` long. */
export function bodyOf(id: string, bytes: number): string {
  return id.length >= bytes ? id : `${id}\n`.padEnd(bytes, '.');
}

/** The id of the message whose body this is. */
export function idOf(body: Buffer): string {
  const end = body.indexOf(10);
  return body.toString('utf8', 0, end === -1 ? body.length : end);
}

/** Begins the body of a message that only tests a route, and is not recorded. */
export const probePrefix = 'probe from ';
