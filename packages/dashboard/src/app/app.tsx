import type { FunctionComponent } from 'preact';
import { useEffect } from 'preact/hooks';
import { AccessView } from './access/access-view.tsx';
import { useRightsUpdates } from './access/rights-updates.ts';
import { ClusterView } from './cluster/cluster-view.tsx';
import { KeysView } from './keys/keys-view.tsx';
import { LeasesView } from './leases/leases-view.tsx';
import { LiveView } from './live/live-view.tsx';
import { LoadView } from './load/load-view.tsx';
import { LinkNeeded } from './login/link-needed.tsx';
import { LoginDialog } from './login/login-dialog.tsx';
import { formatRoute, type View, views } from './session/router.ts';
import { useDashboard } from './shell/context.ts';
import { NoticeArea } from './shell/notice-area.tsx';
import { OutageBanner } from './shell/outage-banner.tsx';
import { ThemeSelect } from './shell/theme-select.tsx';

const pages: Readonly<Record<View, { readonly title: string; readonly Content: FunctionComponent }>> = {
  keys: { title: 'Keys', Content: KeysView },
  live: { title: 'Live', Content: LiveView },
  cluster: { title: 'Cluster', Content: ClusterView },
  load: { title: 'Load', Content: LoadView },
  leases: { title: 'Leases', Content: LeasesView },
  access: { title: 'Access', Content: AccessView },
};

function Header() {
  const { gateway, router, sessions, theme } = useDashboard();
  const current = router.route.value.view;
  const user = gateway.token === '' ? '' : gateway.tokenUser || 'token';
  return (
    <header class="top">
      <a class="brand" href={formatRoute('keys')}>
        <img src="icon.svg" alt="" width="22" height="22" />
        Quorate
      </a>
      <nav aria-label="Views">
        {views.map((view) => (
          <a key={view} href={formatRoute(view)} aria-current={view === current ? 'page' : undefined}>
            {pages[view].title}
          </a>
        ))}
      </nav>
      <div class="session">
        {user === '' && gateway.certificateUser.value !== '' && (
          <span class="user">{gateway.certificateUser.value} (certificate)</span>
        )}
        {user !== '' && (
          <>
            <span class="user">{user}</span>
            <button type="button" class="plain" onClick={() => sessions.signOut()}>
              Sign out
            </button>
          </>
        )}
        <ThemeSelect choice={theme} />
      </div>
    </header>
  );
}

export function App() {
  const { gateway, prompt, router } = useDashboard();
  const { view } = router.route.value;
  const { Content } = pages[view];
  useRightsUpdates();
  useEffect(() => {
    document.title = `${pages[view].title} – Quorate`;
  }, [view]);
  if (gateway.needsLink.value) return <LinkNeeded />;
  return (
    <>
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        Skip to the content
      </button>
      <Header />
      <OutageBanner />
      <main id="main" tabIndex={-1} class={`view-${view}`}>
        <Content key={view} />
      </main>
      <NoticeArea />
      {prompt.pending.value !== undefined && <LoginDialog />}
    </>
  );
}
