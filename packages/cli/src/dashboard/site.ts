import { X509Certificate } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { certificateHeader } from '@quorate/api';
import { attempt } from '@quorate/base';
import { commonNameOf } from '@quorate/tls/node';
import { type PageRules, pageRefusal } from '@quorate/transport';
import { refusingPages } from '@quorate/transport/node';
import { type Dashboard, dashboardRedirect, isDashboardPath } from 'quorate/parts';
import { CertificateUser } from './certificate-user.ts';
import { Forwarder, isForwarded, respond } from './forwarder.ts';
import { pageRequestOf } from './page-request.ts';
import { SecretLink } from './secret-link.ts';
import { WatchSockets, watchSocketHeaders } from './watch-sockets.ts';

export type Tls = Omit<ConnectionOptions, 'cert'> & { readonly cert?: Buffer | string };

export interface SiteDeps {
  readonly dashboard: Pick<Dashboard, 'respond'>;
  readonly log: (line: string) => void;
}

export interface SiteOptions {
  readonly endpoints: readonly URL[];
  readonly tls: Tls;
  readonly pageRules: PageRules;
}

/** Serves the files of the dashboard, and passes the calls of admitted visitors to the cluster. */
export class Site {
  /** The caller binds and closes it. */
  readonly server: Server;
  /** It exists if the command has a certificate. */
  readonly link: SecretLink | undefined;
  /** It exists if that certificate has a common name. */
  readonly user: CertificateUser | undefined;
  private readonly dashboard: SiteDeps['dashboard'];
  private readonly forwarder: Forwarder;

  constructor({ dashboard, log }: SiteDeps, { endpoints, tls, pageRules }: SiteOptions) {
    this.dashboard = dashboard;
    this.forwarder = new Forwarder(endpoints, tls, log);
    this.link = tls.cert === undefined ? undefined : new SecretLink();
    this.user = userOf(tls);
    // A visitor may have no other way to the members, so their metrics count as private.
    const rules = { ...pageRules, hasPrivateReads: true };
    // A refused upgrade becomes an ordinary request, and gets the response of the same checks.
    this.server = createServer(
      { shouldUpgradeCallback: (request) => this.admitsSocket(request, rules) },
      refusingPages(rules, (request, response) => this.route(request, response)),
    );
    const sockets = new WatchSockets((request, response) => this.forward(request, response));
    this.server.on('upgrade', (request, socket, head) => sockets.accept(request, socket as Socket, head));
    this.server.once('close', () => this.user?.close());
  }

  private admitsSocket(request: IncomingMessage, rules: PageRules): boolean {
    const headers = watchSocketHeaders(request);
    if (headers === undefined || this.link?.hasSecret(headers.get(certificateHeader)) === false) return false;
    return pageRefusal({ ...pageRequestOf(request), secure: false }, rules) === undefined;
  }

  private route(request: IncomingMessage, response: ServerResponse): void {
    const own = pageRequestOf(request);
    const { path, method } = own;
    const location = dashboardRedirect(path, own);
    if (isForwarded(request.url ?? '/')) this.forward(request, response);
    else if (location !== undefined) response.writeHead(302, { Location: location }).end();
    else if (method !== 'GET' || !isDashboardPath(path)) respond(response, 404, 'not found');
    else {
      const { status, headers, body } = this.dashboard.respond(path, own);
      response.writeHead(status, Object.fromEntries(headers)).end(body);
    }
  }

  private forward(request: IncomingMessage, response: ServerResponse): void {
    // Every connection to a member presents the certificate, and the certificate alone may grant access.
    if (this.link?.hasSecret(request.headers[certificateHeader]?.toString()) === false) {
      respond(response, 403, 'open the secret link that "quorate dashboard" has printed', { needsLink: true });
      return;
    }
    const caller = request.url?.startsWith('/v3/') ? this.user : undefined;
    this.forwarder.forward(request, response, caller).catch(() => response.destroy());
  }
}

function userOf(tls: Tls): CertificateUser | undefined {
  // The first request reports a file that is no certificate.
  const name = attempt(() => commonNameOf(new X509Certificate(tls.cert ?? '')));
  return name === undefined || name === '' ? undefined : new CertificateUser(name, tls);
}
