/**
 * Parses an origin as browsers send it, such as `https://app.example:8443`; `*` allows any. Returns undefined if it is
 * invalid.
 */
export function parseOrigin(text: string): string | undefined {
  if (text === '*' || text === 'null') return text;
  if (!/^https?:\/\/[^\s/?#@]+$/i.test(text)) return undefined;
  try {
    return new URL(text).origin;
  } catch {
    return undefined;
  }
}

/**
 * Returns a test for the origins whose pages may open a WebSocket. Clients other than browsers send no origin, and are
 * not tested. By default, all origins are allowed if a login is required. Otherwise only pages from this machine are,
 * because any page in a local browser could use the broker.
 */
export function allowedOrigins(allowed: readonly string[] | null, anonymous: boolean): (origin: string) => boolean {
  if (allowed === null) return anonymous ? isLocalOrigin : () => true;
  if (allowed.includes('*')) return () => true;
  const origins = new Set(allowed);
  return (origin) => origins.has(parseOrigin(origin) ?? '');
}

/**
 * Whether the client certificate of a handshake with these headers may log in. A browser presents its user's
 * certificate for any page, so the page must be one that could also connect without a login. Some libraries send the
 * listener's own address as their origin, which is safe to trust, because the listener serves no pages.
 */
export function trustsCertificate(
  allowed: readonly string[] | null,
  { origin, host }: { readonly origin?: string | undefined; readonly host?: string | undefined },
): boolean {
  if (origin === undefined || allowedOrigins(allowed, true)(origin)) return true;
  const own = host === undefined ? undefined : parseOrigin(`https://${host}`);
  return own !== undefined && parseOrigin(origin) === own;
}

function isLocalOrigin(origin: string): boolean {
  if (parseOrigin(origin) === undefined || !URL.canParse(origin)) return false;
  const { hostname } = new URL(origin);
  return hostname === 'localhost' || hostname === '[::1]' || /^127(?:\.\d{1,3}){3}$/.test(hostname);
}
