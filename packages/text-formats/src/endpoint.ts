/**
 * Returns the address of an endpoint as `host:port` or `unix:path`, or undefined if the endpoint has no address. The
 * endpoint may be an address or a URL. A slash at the end, and surrounding quotes and spaces, are ignored.
 */
export function endpointAddress(endpoint: string): string | undefined {
  const text = endpoint
    .trim()
    .replace(/^["']+|["']+$/g, '')
    .trim();
  const [, path] = /^unixs?:(?:\/\/)?(.+)$/.exec(text) ?? [];
  if (path !== undefined) return `unix:${path}`;
  const [start = '', scheme] = /^(https?):\/\/|^dns:\/\/\//i.exec(text) ?? [];
  let address = text
    .slice(start.length)
    .replace(/\/+$/, '')
    .replace(/^:(?=\d+$)/, 'localhost:');
  // The default port of gRPC's names is that of HTTPS.
  if (start !== '' && !/:\d+$/.test(address)) address += scheme?.toLowerCase() === 'http' ? ':80' : ':443';
  return /^(?:\[[^\]\s]+\]|[^:/\s]+):\d{1,5}$/.test(address) ? address : undefined;
}

/** Returns the error text for an endpoint without an address. */
export function endpointProblem(endpoint: string): string {
  return `the endpoint ${JSON.stringify(endpoint)} must have the form host:port or http://host:port`;
}
