import { certificateUserHeader, etcdVersion } from '@quorate/api';
import type { Logger } from '@quorate/base';
import { corsHeaders, type Peer } from '@quorate/transport';
import { rejectedHost, rejectedHostText } from './access.ts';
import { certificateCallerOf } from './certificate-caller.ts';
import { cleanPath } from './clean-path.ts';
import { type Dashboard, dashboardRedirect, isDashboardPath } from './dashboard.ts';
import type { DebugPages } from './debug-pages.ts';
import type { Health } from './health.ts';
import {
  type HeaderList,
  type HttpRequest,
  type HttpResponse,
  rejectUnlessGet,
  sendError,
  splitTarget,
} from './http-types.ts';
import type { JsonGateway } from './json/json-gateway.ts';
import type { MetricsPage } from './metrics-page.ts';

export interface VersionSource {
  /** Returns a version such as `3.7.0`, or undefined until the members have agreed on a version. */
  clusterVersion(): string | undefined;
  storageVersion(): string | undefined;
}

export interface HttpRouterDeps {
  readonly health: Health;
  readonly metricsPage: MetricsPage;
  readonly versions: VersionSource;
  readonly debug: DebugPages;
  /** It is undefined if `/v3/` is not served. */
  readonly gateway: JsonGateway | undefined;
  /** Loads the files of the dashboard. It is undefined if `/dashboard/` is not served. */
  readonly dashboard?: (() => Promise<Dashboard | undefined>) | undefined;
  /**
   * Tells whether clients authenticate with the common name of their certificate. As in etcd, the gateway then rejects
   * such a certificate, unless the request asks to run as that user.
   */
  readonly usesCertificateNames: () => boolean;
  readonly logger: Logger;
}

export interface HttpRouterOptions {
  /** Scripts of these origins may read responses. The listener has already refused other web pages. */
  readonly corsOrigins: readonly string[];
  /** Requests without TLS may use these host names. */
  readonly hosts: readonly string[];
}

const commonNameText =
  'CommonName of client sending a request against gateway will be ignored and not used as expected';

/** Serves all requests on the client port that are not gRPC. It checks the host and the certificate first. */
export class HttpRouter {
  private readonly deps: HttpRouterDeps;
  private readonly options: HttpRouterOptions;

  constructor(deps: HttpRouterDeps, options: HttpRouterOptions) {
    this.deps = deps;
    this.options = options;
  }

  readonly serve = (originalRequest: HttpRequest, originalResponse: HttpResponse): void => {
    const isOldPath = originalRequest.target.startsWith('/v3beta/');
    const request = isOldPath
      ? { ...originalRequest, target: originalRequest.target.replace('/v3beta/', '/v3/') }
      : originalRequest;
    const host = rejectedHost(request, this.options.hosts);
    if (host !== undefined) {
      this.deps.logger.warn('rejecting HTTP request to prevent DNS rebinding attacks', { host });
      sendError(originalResponse, 421, rejectedHostText(host));
      return;
    }
    const namesUser = request.commonName !== '' && this.isForGateway(request) && this.deps.usesCertificateNames();
    const caller = namesUser ? certificateCallerOf(request) : undefined;
    if (namesUser && caller === undefined) {
      sendError(originalResponse, 400, commonNameText);
      return;
    }
    const headers: HeaderList =
      caller === undefined
        ? corsHeaders(request.headers.get('origin'), this.options.corsOrigins)
        : [[certificateUserHeader, encodeURIComponent(request.commonName)]];
    const response = withHeaders(originalResponse, headers);
    if (request.method === 'OPTIONS') response.send(200, [], '');
    else this.route(request, response, caller);
  };

  private isForGateway(request: HttpRequest): boolean {
    return this.deps.gateway !== undefined && request.target.startsWith('/v3/');
  }

  private route(request: HttpRequest, response: HttpResponse, caller: Peer | undefined): void {
    const { health, debug, gateway, dashboard } = this.deps;
    const { path, query } = splitTarget(request.target);
    const location = dashboard && dashboardRedirect(path, request);
    if (location !== undefined) {
      response.send(302, [['Location', location]], '');
      return;
    }
    const clean = this.withTrailingSlash(cleanPath(path));
    if (clean !== path) redirect(request, response, clean, query);
    else if (gateway !== undefined && path.startsWith('/v3/')) gateway.serve(request, response, caller);
    else if (dashboard !== undefined && isDashboardPath(path))
      void this.serveDashboard(dashboard, path, request, response);
    else if (path === '/metrics') this.deps.metricsPage.serve(request, response);
    else if (path === '/version') this.serveVersion(request, response);
    else if (!health.serve(request, response) && !debug.serve(request, response))
      sendError(response, 404, notFoundText);
  }

  /** Adds the slash at the end if the path of a folder lacks it. */
  private withTrailingSlash(path: string): string {
    const isFolder = (path === '/v3' && this.deps.gateway !== undefined) || this.deps.debug.lacksTrailingSlash(path);
    return isFolder ? `${path}/` : path;
  }

  private async serveDashboard(
    load: () => Promise<Dashboard | undefined>,
    path: string,
    request: HttpRequest,
    response: HttpResponse,
  ): Promise<void> {
    if (rejectUnlessGet(request, response)) return;
    const dashboard = await load();
    if (dashboard === undefined) {
      sendError(response, 404, 'this program does not contain the dashboard');
      return;
    }
    const { status, headers, body } = dashboard.respond(path, request);
    response.send(status, headers, body);
  }

  private serveVersion(request: HttpRequest, response: HttpResponse): void {
    if (rejectUnlessGet(request, response)) return;
    const { versions } = this.deps;
    const body = {
      etcdserver: etcdVersion,
      etcdcluster: versions.clusterVersion() ?? 'not_decided',
      storage: versions.storageVersion() ?? 'unknown',
    };
    response.send(200, [['Content-Type', 'application/json']], JSON.stringify(body));
  }
}

/** Returns the handler of the metrics listeners. They serve only metrics and health, to all clients. */
export function makeMetricsHandler(deps: Pick<HttpRouterDeps, 'health' | 'metricsPage'>) {
  return (request: HttpRequest, response: HttpResponse): void => {
    const { path, query } = splitTarget(request.target);
    const clean = cleanPath(path);
    if (clean !== path) redirect(request, response, clean, query);
    else if (path === '/metrics') deps.metricsPage.serve(request, response);
    else if (!deps.health.serve(request, response)) sendError(response, 404, notFoundText);
  };
}

const notFoundText = '404 page not found';

/** Redirects a request with the same response as Go's router. */
function redirect(request: HttpRequest, response: HttpResponse, path: string, query: string): void {
  const target = query === '' ? path : `${path}?${query}`;
  const location = ['Location', target] as const;
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.send(307, [location], '');
    return;
  }
  const href = target.replaceAll('&', '&amp;').replaceAll('"', '&#34;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
  const body = `<a href="${href}">Temporary Redirect</a>.\n\n`;
  response.send(307, [['Content-Type', 'text/html; charset=utf-8'], location], body);
}

/** Returns a response that sends additional headers. */
function withHeaders(response: HttpResponse, extraHeaders: HeaderList): HttpResponse {
  if (extraHeaders.length === 0) return response;
  return {
    budget: response.budget,
    send: (status, headers, body) => response.send(status, [...extraHeaders, ...headers], body),
    abort: () => response.abort(),
    begin: (status, headers) => response.begin(status, [...extraHeaders, ...headers]),
    write: (text, endsLine) => response.write(text, endsLine),
    beginChunk: response.beginChunk,
    end: () => response.end(),
    onDrain: (callback) => response.onDrain(callback),
    onClose: (callback) => response.onClose(callback),
  };
}
