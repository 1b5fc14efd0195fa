export { hostWithoutPort } from './access.ts';
export { type Dashboard, dashboardRedirect, dashboardRoot, isDashboardPath } from './dashboard.ts';
export { DebugPages, shownCommandLine } from './debug-pages.ts';
export { Health, type HealthSource } from './health.ts';
export { HttpRouter, makeMetricsHandler, type VersionSource } from './http-router.ts';
export {
  type HeaderList,
  type HttpHandler,
  type HttpRequest,
  type HttpResponse,
  type RequestHeaders,
  sendError,
  splitTarget,
} from './http-types.ts';
export { JsonGateway } from './json/json-gateway.ts';
export { longJsonBytes } from './json/json-requests.ts';
export { MetricsPage } from './metrics-page.ts';
export { RecentCalls } from './recent-calls.ts';
export { StaticFiles } from './static-files.ts';
