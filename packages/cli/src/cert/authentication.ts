// Only authentication limits a certificate. The folder cannot show that it is on, because etcd ignores `initial-auth`,
// and root can turn it off. So this file asks the running cluster.
import { type Client, EtcdError } from '@quorate/client';
import { listed } from '@quorate/text-formats';
import { ExitError } from '../command-line/command.ts';
import type { ClusterFolder } from './cluster-folder.ts';
import { type ClusterRecord, type Holder, membersOf } from './cluster-record.ts';
import { asRoot, connectAs } from './root-client.ts';

const refusals: readonly EtcdError['symbol'][] = ['ErrGRPCUserEmpty', 'ErrGRPCPermissionDenied'];

export const enableAdvice =
  'Give each client a user. Then run "quorate ctl user add root" unless that user exists, and "quorate ctl auth enable". For a certificate that may do everything, run "quorate cert add-user NAME --role=root"';

/** Tells whether the cluster refuses a read with a certificate that names no user. This works with each etcd. */
export async function isAuthEnabled(folder: ClusterFolder, record: ClusterRecord, timeoutMs: number): Promise<boolean> {
  await using client = await connectAs(undefined, folder, record, membersOf(record), timeoutMs);
  try {
    await client.count('health');
    return false;
  } catch (error) {
    if (error instanceof EtcdError && refusals.includes(error.symbol)) return true;
    throw error;
  }
}

export interface UnenforcedLimits {
  /** These users should have only some rights, but nothing shows that the cluster limits them. */
  readonly users: readonly Holder[];
  readonly problem: string;
}

/** Returns undefined if the cluster limits all those holders that are not meant to do everything. */
export async function findUnenforcedLimits(
  folder: ClusterFolder,
  record: ClusterRecord,
  holders: readonly Holder[],
  timeoutMs: number,
): Promise<UnenforcedLimits | undefined> {
  const candidates = holders.filter((each) => each.kind === 'user' && (each.isAnonymous || each.name !== 'root'));
  if (candidates.length === 0) return undefined;
  const namesOf = (users: readonly Holder[]) => listed(users.map(({ name }) => name));
  const purpose = `confirm that the cluster limits ${namesOf(candidates)}`;
  try {
    const users = await asRoot(folder, record, { purpose, timeoutMs }, async (client) =>
      (await isAuthEnabled(folder, record, timeoutMs)) ? [] : withoutRootRole(client, candidates),
    );
    const problem = `authentication is off, so ${namesOf(users)} may do everything. ${enableAdvice}`;
    return users.length === 0 ? undefined : { users, problem };
  } catch (error) {
    if (error instanceof ExitError) return { users: candidates, problem: error.message };
    throw error;
  }
}

async function withoutRootRole({ auth }: Client, holders: readonly Holder[]): Promise<Holder[]> {
  const names = await auth.users();
  const others: Holder[] = [];
  for (const holder of holders) {
    const isKnown = holder.kind === 'user' && !holder.isAnonymous && names.includes(holder.name);
    if (!isKnown || !(await auth.rolesOf(holder.name)).includes('root')) others.push(holder);
  }
  return others;
}
