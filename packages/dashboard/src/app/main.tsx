import { render } from 'preact';
import { Gateway } from '../gateway/gateway.ts';
import { App } from './app.tsx';
import { takeLinkSecret } from './login/link-secret.ts';
import { ClusterMonitor } from './monitor/cluster-monitor.ts';
import { DashboardContext } from './shell/context.ts';
import type { Drafts } from './shell/drafts.ts';
import { Notices } from './shell/notices.ts';
import { Router } from './shell/router.ts';
import { Session } from './shell/session.ts';
import { ThemeChoice } from './shell/theme.ts';

const root = document.getElementById('app');
if (root !== null) {
  const session = new Session();
  const drafts: Drafts = new Map();
  const gateway = new Gateway({
    fetch: window.fetch.bind(window),
    baseUrl: '../v3/',
    login: session.login,
    linkSecret: takeLinkSecret(window),
  });
  const dashboard = {
    gateway,
    session,
    drafts,
    router: new Router(window),
    theme: new ThemeChoice(window),
    notices: new Notices(),
    monitor: new ClusterMonitor(gateway),
  };
  dashboard.monitor.start();
  session.user.subscribe(() => dashboard.monitor.forget());
  window.addEventListener('beforeunload', (event) => {
    if (drafts.size > 0) event.preventDefault();
  });
  render(
    <DashboardContext.Provider value={dashboard}>
      <App />
    </DashboardContext.Provider>,
    root,
  );
}
