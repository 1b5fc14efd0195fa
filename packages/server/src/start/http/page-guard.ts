import { hostname } from 'node:os';
import { type Clock, type Logger, RateLimitedLogger } from '@quorate/base';
import { type HttpHandler, sendError } from '@quorate/gateway';
import { type PageRequest, type PageRules, pageRefusal } from '@quorate/transport';
import type { MemberConfig } from '../../config/config.ts';

/** Keeps foreign web pages away from the client addresses and the metrics addresses of a member. */
export class PageGuard {
  private readonly logger: RateLimitedLogger;
  private readonly rules: PageRules;

  constructor(
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
    config: Pick<MemberConfig, 'corsOrigins' | 'hostWhitelist' | 'advertiseClientUrls'>,
  ) {
    this.logger = new RateLimitedLogger(clock, logger);
    // A listen address has no DNS name besides `localhost`. The `*` of the whitelist makes no name the member's own.
    const listed = config.hostWhitelist.filter((name) => name !== '*');
    const advertised = config.advertiseClientUrls.map(({ host }) => host);
    this.rules = { origins: config.corsOrigins, names: [hostname(), ...advertised, ...listed] };
  }

  admits(request: PageRequest): boolean {
    return pageRefusal(request, this.rules) === undefined;
  }

  /** Returns a handler that passes only the admitted requests to `handler`. */
  before(handler: HttpHandler): HttpHandler {
    return (request, response) => {
      const reason = pageRefusal(request, this.rules);
      if (reason === undefined) return handler(request, response);
      // The browser hides the response from the page, so the page's author finds the reason only here.
      this.logger.warn('page', 'refused a request of a web page', { client: request.remoteAddress, reason });
      sendError(response, 403, reason);
    };
  }
}
