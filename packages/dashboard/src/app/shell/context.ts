import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Gateway } from '../../gateway/gateway.ts';
import type { ClusterMonitor } from '../monitor/cluster-monitor.ts';
import type { Drafts } from './drafts.ts';
import type { Notices } from './notices.ts';
import type { Router } from './router.ts';
import type { Session } from './session.ts';
import type { ThemeChoice } from './theme.ts';

/** The objects that live as long as the page. */
export interface Dashboard {
  readonly gateway: Gateway;
  readonly session: Session;
  readonly router: Router;
  readonly theme: ThemeChoice;
  readonly notices: Notices;
  readonly monitor: ClusterMonitor;
  readonly drafts: Drafts;
}

export const DashboardContext = createContext<Dashboard | undefined>(undefined);

export function useDashboard(): Dashboard {
  const dashboard = useContext(DashboardContext);
  if (dashboard === undefined) throw new Error('no DashboardContext');
  return dashboard;
}
