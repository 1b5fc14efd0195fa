import { render } from 'preact';
import { pageClock } from '../gateway/page-clock.ts';
import { watchSocketsOf } from '../gateway/watch-sockets.ts';
import { App } from './app.tsx';
import { takeLinkSecret } from './login/link-secret.ts';
import { Router } from './session/router.ts';
import { Sessions } from './session/sessions.ts';
import { DashboardContext } from './shell/context.ts';
import { ThemeChoice } from './shell/theme.ts';

const root = document.getElementById('app');
if (root !== null) {
  const connection = {
    fetch: window.fetch.bind(window),
    sockets: watchSocketsOf(window, pageClock),
    baseUrl: '../v3/',
    linkSecret: takeLinkSecret(window),
  };
  const router = new Router(window);
  const sessions = new Sessions(connection, router);
  const page = { sessions, router, theme: new ThemeChoice(window) };
  window.addEventListener('beforeunload', (event) => {
    if (sessions.current.peek().drafts.size > 0) event.preventDefault();
  });
  sessions.current.subscribe((session) => {
    // No component keeps its state from one session to the next.
    render(null, root);
    render(
      <DashboardContext.Provider value={{ ...page, ...session }}>
        <App />
      </DashboardContext.Provider>,
      root,
    );
  });
}
