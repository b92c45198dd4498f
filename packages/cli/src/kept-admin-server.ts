import type { AdminServerImport } from '@lockstep/server';

/** The bundle's file with the admin server. Single modules have none. */
declare const BUNDLED_ADMIN_SERVER: string | undefined;

function toModuleUrl(code: string): string {
  return `data:text/javascript,${encodeURIComponent(code)}`;
}

/**
 * The first request to the admin port may come after an upgrade has replaced or removed the program's files. So `read`
 * gets the code of the admin server into memory without running it, and `run` needs no file afterwards. Null outside
 * the bundle.
 */
export function keptAdminServer(): { read(): Promise<void>; readonly run: AdminServerImport } | null {
  if (typeof BUNDLED_ADMIN_SERVER !== 'string') return null;
  const server = toModuleUrl(`export * from ${JSON.stringify(new URL(BUNDLED_ADMIN_SERVER, import.meta.url).href)};`);
  // Node.js reads and keeps all imports of a module before it runs the first one, which ends this one.
  // Node.js 26 prints to standard error if the thrown value is no Error.
  const reader = toModuleUrl(`import "${toModuleUrl('throw new Error();')}"; import "${server}";`);
  return {
    read: async () => void (await import(reader).catch(() => {})),
    run: () => import(server) as ReturnType<AdminServerImport>,
  };
}
