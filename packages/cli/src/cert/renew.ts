import type { Validity } from '@quorate/base';
import { durationOf } from '../backup/times.ts';
import type { Invocation } from '../command-line/command.ts';
import { findUnenforcedLimits } from './authentication.ts';
import { timeText, validityOf } from './authorities.ts';
import { changeCluster, findHolder } from './change-cluster.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import { type ClusterRecord, currentCertificate, type Holder, type Port, portsOf } from './cluster-record.ts';
import { issue } from './issue.ts';

/** The renewal in the last third comes before the warnings of the members, which begin in the last fifth or later. */
const isDue = ({ notBeforeMs, notAfterMs }: Validity): boolean =>
  Date.now() > notAfterMs - (notAfterMs - notBeforeMs) / 3;

/** Renews the certificates that end soon, and those that the command line names. Without any it prints nothing. */
export function renew(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  return changeCluster(invocation, async (folder, before) => {
    const named = flags.isOn('all') ? before.holders : args.map((name) => findHolder(before, name));
    const endOfSigner = (port: Port) => validityOf(before.authorities[port].signer.pem).notAfterMs;
    const limiting = new Set<Port>();
    const duePortsOf = (holder: Holder) =>
      portsOf(holder).filter((port) => {
        const current = currentCertificate(holder, port);
        // A certificate from the future was issued with a wrong clock.
        if (current === undefined || named.includes(holder) || Date.now() < current.notBeforeMs) return true;
        if (!isDue(current)) return false;
        if (endOfSigner(port) < Date.now() + before.validityMs) limiting.add(port);
        // A new certificate would end with the CA too. After the end of the CA, `issue` reports the error.
        return current.notAfterMs < endOfSigner(port) || endOfSigner(port) < Date.now();
      });
    const due = before.holders.filter((holder) => duePortsOf(holder).length > 0);
    const withheld = await withheldUsers(invocation, folder, before, due);
    const lines: string[] = [];
    let record = before;
    for (const holder of due.filter((each) => !withheld.includes(each))) {
      record = await issue(folder, record, holder, duePortsOf(holder));
      lines.push(`Renewed the ${holder.kind} ${holder.name}.`);
    }
    for (const port of limiting) {
      const problem = `the ${port} CA and its certificates end at ${timeText(endOfSigner(port))}`;
      program.stderr.write(`Warning: ${problem}. Replace the CA with "quorate cert replace-ca".\n`);
    }
    return { record, lines };
  });
}

/**
 * Returns the users whose certificates must not last longer, because the cluster does not limit them. The command fails
 * only if it names such a user, because a daily script must still copy the new certificates of the members.
 */
async function withheldUsers(
  { args, flags, program }: Invocation,
  folder: ClusterFolder,
  record: ClusterRecord,
  due: readonly Holder[],
): Promise<readonly Holder[]> {
  if (flags.isOn('offline')) return [];
  const unenforced = await findUnenforcedLimits(folder, record, due, durationOf(flags, 'timeout'));
  if (unenforced === undefined) return [];
  const { users, problem } = unenforced;
  if (users.some(({ name }) => args.includes(name))) throw failure(problem);
  program.stderr.write(`Warning: not renewing ${users.map(({ name }) => name).join(', ')}: ${problem}.\n`);
  return users;
}
