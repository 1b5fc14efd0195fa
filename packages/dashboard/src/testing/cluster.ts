import { startTestCluster, type TestClusterOptions } from '@quorate/testing';
import type { Cluster } from './cluster-types.ts';
import { startProcessCluster } from './processes.ts';

/** The path of an etcd. The tests use it instead of Quorate. */
export const etcd: string | undefined = process.env.DASHBOARD_ETCD;

export function startCluster(options: TestClusterOptions = {}): Promise<Cluster> {
  return etcd === undefined ? startTestCluster(options) : startProcessCluster({ command: etcd, ...options });
}
