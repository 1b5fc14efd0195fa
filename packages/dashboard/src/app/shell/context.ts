import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Router } from '../session/router.ts';
import type { Session } from '../session/session.ts';
import type { Sessions } from '../session/sessions.ts';
import type { ThemeChoice } from './theme.ts';

/** The objects that live as long as the page. */
export interface Page {
  readonly sessions: Sessions;
  readonly router: Router;
  readonly theme: ThemeChoice;
}

/** The page, with the parts of the current session. */
export type Dashboard = Page &
  Pick<Session, 'gateway' | 'monitor' | 'live' | 'prompt' | 'notices' | 'drafts' | 'rights'>;

export const DashboardContext = createContext<Dashboard | undefined>(undefined);

export function useDashboard(): Dashboard {
  const dashboard = useContext(DashboardContext);
  if (dashboard === undefined) throw new Error('no DashboardContext');
  return dashboard;
}
