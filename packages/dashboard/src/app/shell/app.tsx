import { useEffect } from 'preact/hooks';
import { AccessView } from '../access/access-view.tsx';
import { ClusterView } from '../cluster/cluster-view.tsx';
import { KeysView } from '../keys/keys-view.tsx';
import { LeasesView } from '../leases/leases-view.tsx';
import { LiveView } from '../live/live-view.tsx';
import { LoginDialog } from '../login/login-dialog.tsx';
import { useDashboard } from './context.ts';
import { NoticeArea } from './notice-area.tsx';
import { formatRoute, type View, views } from './router.ts';
import { ThemeSelect } from './theme-select.tsx';

const titles: Readonly<Record<View, string>> = {
  keys: 'Keys',
  live: 'Live',
  cluster: 'Cluster',
  leases: 'Leases',
  access: 'Access',
};

function Header() {
  const { gateway, router, session, theme } = useDashboard();
  const current = router.route.value.view;
  const user = session.user.value;
  return (
    <header class="top">
      <a class="brand" href={formatRoute('keys')}>
        <img src="icon.svg" alt="" width="22" height="22" />
        Quorate
      </a>
      <nav aria-label="Views">
        {views.map((view) => (
          <a key={view} href={formatRoute(view)} aria-current={view === current ? 'page' : undefined}>
            {titles[view]}
          </a>
        ))}
      </nav>
      <div class="session">
        {user !== '' && (
          <>
            <span class="user">{user}</span>
            <button type="button" class="plain" onClick={() => session.signOut(gateway)}>
              Sign out
            </button>
          </>
        )}
        <ThemeSelect choice={theme} />
      </div>
    </header>
  );
}

function CurrentView({ view }: { readonly view: View }) {
  switch (view) {
    case 'keys':
      return <KeysView />;
    case 'live':
      return <LiveView />;
    case 'cluster':
      return <ClusterView />;
    case 'leases':
      return <LeasesView />;
    case 'access':
      return <AccessView />;
    default:
      return view satisfies never;
  }
}

export function App() {
  const { router, session } = useDashboard();
  const { view } = router.route.value;
  useEffect(() => {
    document.title = `${titles[view]} – Quorate`;
  }, [view]);
  return (
    <>
      <button type="button" class="skip" onClick={() => document.getElementById('main')?.focus()}>
        Skip to the content
      </button>
      <Header />
      <main id="main" tabIndex={-1} class={`view-${view}`}>
        <CurrentView key={`${view} ${session.signOuts.value}`} view={view} />
      </main>
      <NoticeArea />
      {session.asksFor.value !== undefined && <LoginDialog />}
    </>
  );
}
