/**
 * Returns `host:port` for one end of a socket, as etcd prints it. A listener on all addresses reports an IPv4 client as
 * `::ffff:10.0.0.1`, but logs and limits must know a client by one address.
 */
export function addressText(address: string, port: number | undefined): string {
  const host = unmapped(address);
  return `${host.includes(':') ? `[${host}]` : host}:${port ?? ''}`;
}

/** Returns the IPv4 address in an IPv4-mapped IPv6 address. Other addresses stay as they are. */
export function unmapped(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}
