import { certificateHeader } from './certificates.ts';

/**
 * A script cannot set the headers of a WebSocket's request, but it can offer subprotocols. The dashboard offers this
 * subprotocol first. Each further subprotocol is a header in the form `name.value`, with a percent-encoded value.
 */
export const headersProtocol = 'quorate-headers';

const carriedHeaders: readonly string[] = ['authorization', 'grpc-metadata-hasleader', certificateHeader];

/** Returns the subprotocols that carry these headers. */
export function protocolsOfHeaders(headers: Readonly<Record<string, string>>): string[] {
  // A subprotocol may not contain parentheses.
  const encode = (value: string) => encodeURIComponent(value).replaceAll('(', '%28').replaceAll(')', '%29');
  return [headersProtocol, ...Object.entries(headers).map(([name, value]) => `${name.toLowerCase()}.${encode(value)}`)];
}

/**
 * Returns the headers in the value of `Sec-WebSocket-Protocol`, or undefined if the client offers other subprotocols.
 * It ignores unknown headers, and values that are not printable ASCII.
 */
export function headersOfProtocols(offered: string | undefined): Map<string, string> | undefined {
  const [first, ...rest] = (offered ?? '').split(',').map((protocol) => protocol.trim());
  if (first !== headersProtocol) return undefined;
  const headers = new Map<string, string>();
  for (const protocol of rest) {
    const [, name = '', encoded = ''] = /^([^.]+)\.(.*)$/.exec(protocol) ?? [];
    const value = encoded.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
    if (carriedHeaders.includes(name) && /^[ -~]*$/.test(value)) headers.set(name, value);
  }
  return headers;
}
