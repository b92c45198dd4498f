import { render } from 'preact';

import { App } from './app.tsx';
import { Login } from './pages/login.tsx';
import { followAddress } from './route.ts';
import { openSession, refreshHosts } from './console-session.ts';
import { escapeAllText } from './shown-text.ts';
import { watchBroker } from './standing.ts';
import { restoreTheme } from './theme.ts';

escapeAllText();
restoreTheme();
followAddress();
const { needed, user } = await openSession();
const isLetIn = !needed || user !== null;
if (!isLetIn || (await refreshHosts())) {
  if (isLetIn) watchBroker();
  render(isLetIn ? <App /> : <Login />, document.getElementById('console')!);
}
