import type { Client } from '@quorate/client';
import { durationOf } from '../backup/times.ts';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import { enableAdvice, isAuthEnabled } from './authentication.ts';
import { changeCluster } from './change-cluster.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import type { ClusterRecord } from './cluster-record.ts';
import { grant, grantsOf } from './grants.ts';
import { addHolder } from './holders.ts';
import { checkName } from './member-address.ts';
import { asRoot } from './root-client.ts';
import { requireNoSurplus } from './surplus-rights.ts';

/** Creates the certificate of a user. It is saved only after the running cluster has confirmed its limits. */
export function addUser(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const name = checkName(args[0] ?? '');
  const isAnonymous = flags.isOn('anonymous');
  const grants = grantsOf(name, flags);
  const isLimited = isAnonymous || (name !== 'root' && grants.role !== 'root');
  const needsCluster = isLimited || grants.role !== undefined;
  if (needsCluster && flags.isOn('offline'))
    throw badArguments(`only the running cluster decides what ${name} may do, so this command excludes --offline`);
  const timeoutMs = durationOf(flags, 'timeout');

  const change = async (folder: ClusterFolder, before: ClusterRecord) => {
    const exists = before.holders.some(
      (each) => each.kind === 'user' && each.name === name && each.isAnonymous === isAnonymous,
    );
    const record = exists
      ? before
      : await addHolder(folder, before, { kind: 'user', name, isAnonymous, certificates: [] });
    const lines = exists ? [`The user ${name} has a certificate already. For a new key, revoke the user first.`] : [];
    const setUp = async (client: Client): Promise<string[]> => {
      if (!isLimited) return grant(client, name, grants);
      if (!(await isAuthEnabled(folder, record, timeoutMs)))
        throw failure(`authentication is off, so ${name} could do everything. ${enableAdvice}`);
      if (isAnonymous) return [];
      // A new certificate must not inherit the rights of another user of this name. An existing one may gain rights.
      if (!exists) await requireNoSurplus(client, name, grants, { keepsRights: false });
      const granted = await grant(client, name, grants);
      if (exists) await requireNoSurplus(client, name, grants, { keepsRights: true });
      return granted;
    };
    const purpose = `set up the user ${name}`;
    if (needsCluster) lines.push(...(await asRoot(folder, record, { purpose, timeoutMs }, setUp)));
    return { record, lines };
  };
  return changeCluster(invocation, change, { affectsMembers: false });
}
