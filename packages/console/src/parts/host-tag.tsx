import type { JSX } from 'preact';

import { currentHost, hasHosts, hostText } from '../virtual-host.ts';

/**
 * Names the virtual host beside the title of a page that shows only that host. On a phone, the selector of hosts is
 * hidden in the menu, so nothing else would name the host.
 */
export function HostTag(): JSX.Element | null {
  return hasHosts() ? <span class="quiet">in {hostText(currentHost)}</span> : null;
}
