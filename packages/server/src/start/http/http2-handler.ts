import type { HeaderList, HttpHandler, HttpResponse } from '@quorate/gateway';
import { GrpcStatus, type HttpResponse as Http2Response, type HttpFallback, originTarget } from '@quorate/transport';

/** Serves HTTP/2 requests that are not gRPC. */
export function http2Handler(handler: HttpHandler): HttpFallback {
  return (request, response) => {
    const { certificate } = request.peer;
    const { headers, authority } = request;
    handler(
      {
        method: request.method,
        target: originTarget(request.path).target,
        headers: {
          get: (name) => (name === 'host' && authority !== '' ? authority : headers.get(name)),
          entries: () => (authority === '' ? headers.entries() : [['host', authority], ...headers.entries()]),
        },
        body: request,
        secure: request.peer.secure,
        remoteAddress: request.peer.address,
        commonName: certificate?.verified === true ? certificate.commonName : '',
      },
      responseOf(response),
    );
  };
}

function responseOf(response: Http2Response): HttpResponse {
  return {
    budget: response.budget,
    send: (status: number, headers: HeaderList, body: string | Uint8Array) =>
      response.send(status, toHttp2Headers(headers), typeof body === 'string' ? Buffer.from(body) : body),
    begin: (status: number, headers: HeaderList) => response.begin(status, toHttp2Headers(headers)),
    write: (text: string | Uint8Array) => response.write(typeof text === 'string' ? Buffer.from(text) : text),
    end: () => response.end(),
    abort: () => response.fail?.(GrpcStatus.internal, ''),
    onDrain: (callback: () => void) => response.onDrain(callback),
    onClose: (callback: () => void) => response.onCancel(callback),
  };
}

/** Returns the headers for HTTP/2. It adds the date, which Node.js adds itself for HTTP/1. */
function toHttp2Headers(headers: HeaderList): (readonly [string, string])[] {
  const date = ['date', new Date().toUTCString()] as const;
  return [...headers.map(([name, value]) => [name.toLowerCase(), value] as const), date];
}
