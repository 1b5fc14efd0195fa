import { type HttpClient, readText } from '../http-client.ts';
import { responseError } from '../response-error.ts';

interface SdkRequest {
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly method: string;
  readonly path: string;
  readonly query?: Record<string, string>;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array;
}

/** Sends the SDK's requests to STS and SSO. The SDK's own handler does not use proxies. */
export function requestHandler(http: HttpClient, timeoutMs: number) {
  const handle = async ({ protocol, hostname, port, method, path, query, headers, body = '' }: SdkRequest) => {
    const search = String(new URLSearchParams(query));
    // The SDK sends the line break at the end of a token file. That request has no signature.
    const given = typeof body === 'string' ? body : new TextDecoder().decode(body);
    const text = given.replace(/(WebIdentityToken=[^&]*?)(?:%0D|%0A|%20)+(?=&|$)/, '$1');
    const response = await http.send({
      origin: new URL(`${protocol}//${hostname}:${port ?? ''}`),
      method,
      path: search === '' ? path : `${path}?${search}`,
      headers,
      body: text === '' ? undefined : Buffer.from(text),
      timeoutMs,
      // Without TLS, a proxy would see the credentials.
      isDirect: protocol === 'http:',
      signal: new AbortController().signal,
    });
    const content = await readText(response);
    // STS reports errors as S3 does. The SDK reads those of SSO, which are JSON.
    if (response.status !== 200 && !content.startsWith('{')) {
      const token = new URLSearchParams(text).get('WebIdentityToken') ?? headers['x-amz-security-token'];
      throw responseError(response, content, [token]);
    }
    return { response: { statusCode: response.status, headers: response.headers, body: Buffer.from(content) } };
  };
  return { handle };
}
