import { GrpcStatus, loadMethods, type Method } from '@quorate/api';
import { type Client, callPolicies, EtcdError, PermissionDeniedError } from '@quorate/client';
import type { Session, SessionCallOptions } from './session.ts';

export const isUnknownMethod = (error: unknown): boolean =>
  error instanceof EtcdError && error.code === GrpcStatus.Unimplemented;

/** Calls the service quorate.Load. In a mixed cluster it leaves out the endpoints that lack the service. */
export class LoadCaller {
  private readonly session: Session;
  private client: Client;

  constructor(session: Session) {
    this.session = session;
    this.client = session.client;
  }

  /** @throws EtcdError, which is an unknown method only if no endpoint has answered a call of the service */
  async call<Request extends object, Response extends object>(
    method: Method<Request, Response>,
    request: Request,
    options: SessionCallOptions = {},
  ): Promise<Response> {
    const isExpected = (error: unknown) => isUnknownMethod(error) || options.isExpected?.(error) === true;
    const call = () => this.session.tryCall(this.client, method, request, { ...options, isExpected });
    try {
      return await call();
    } catch (error) {
      const endpoints = isUnknownMethod(error) ? await this.servingEndpoints() : [];
      if (endpoints.length === 0) throw error;
      this.client = this.session.connect(endpoints);
      return call();
    }
  }

  private async servingEndpoints(): Promise<string[]> {
    const { session } = this;
    if (session.endpoints.length === 1) return [];
    const options = { timeoutMs: session.probeTimeoutMs, policy: callPolicies.localRead };
    const serves = (endpoint: string) =>
      session
        .connect([endpoint])
        .call(loadMethods.Report, { seconds: 1 }, options)
        .then(
          () => true,
          (error: unknown) => error instanceof PermissionDeniedError,
        );
    const answers = await Promise.all(session.endpoints.map(serves));
    return session.endpoints.filter((_, i) => answers[i]);
  }
}
