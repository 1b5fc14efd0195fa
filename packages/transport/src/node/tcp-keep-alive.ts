/**
 * TCP keepalive for all connections, accepted or opened, as in etcd. With it the system notices that the other end has
 * vanished, and load balancers see that a quiet watch is alive.
 */
export const tcpKeepAlive = { keepAlive: true, keepAliveInitialDelay: 30_000 } as const;
