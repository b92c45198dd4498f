/** The bundle's file with the admin server. Single modules have none. */
declare const BUNDLED_ADMIN_SERVER: string | undefined;

/**
 * Reads the code of the admin server without running it, which would take most of its memory. The first request may come
 * after an upgrade has replaced the program's files, and must not get the code of another version.
 */
export async function keepAdminServer(): Promise<void> {
  if (typeof BUNDLED_ADMIN_SERVER !== 'string') return;
  const asModule = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;
  const imports = [asModule('throw null'), new URL(BUNDLED_ADMIN_SERVER, import.meta.url).href];
  // Node.js reads and keeps all imports of a module before it runs the first one, which ends this attempt.
  await import(asModule(imports.map((url) => `import ${JSON.stringify(url)};`).join(''))).catch(() => {});
}
