import type { HttpRequest } from './http-types.ts';
import type { StaticFiles } from './static-files.ts';

export const dashboardRoot = '/dashboard/';

/** The files of the web dashboard. They contain no data of the cluster. */
export type Dashboard = StaticFiles;

/**
 * Returns a redirect to the dashboard for two kinds of requests: a request for `/dashboard` without the final slash,
 * and a browser's request for `/`.
 */
export function dashboardRedirect(
  path: string,
  { method, headers }: Pick<HttpRequest, 'method' | 'headers'>,
): string | undefined {
  if (method !== 'GET') return undefined;
  const isPage = path === '/' && (headers.get('accept') ?? '').includes('text/html');
  // A proxy may add a prefix to the path, so the location is relative.
  return isPage || path === '/dashboard' ? 'dashboard/' : undefined;
}

/** Returns true if the path of a request belongs to the dashboard. */
export const isDashboardPath = (path: string): boolean => path.startsWith(dashboardRoot);
