import type { Validity } from '@quorate/base';
import type { Invocation } from '../command-line/command.ts';
import { timeText, validityOf } from './authorities.ts';
import { changeCluster, findHolder } from './change-cluster.ts';
import { currentCertificate, type Port, portsOf } from './cluster-record.ts';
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
    const lines: string[] = [];
    let record = before;
    for (const holder of before.holders) {
      const due = portsOf(holder).filter((port) => {
        const current = currentCertificate(holder, port);
        // A certificate from the future was issued with a wrong clock.
        if (current === undefined || named.includes(holder) || Date.now() < current.notBeforeMs) return true;
        if (!isDue(current)) return false;
        if (endOfSigner(port) < Date.now() + before.validityMs) limiting.add(port);
        // A new certificate would end with the CA too. After the end of the CA, `issue` reports the error.
        return current.notAfterMs < endOfSigner(port) || endOfSigner(port) < Date.now();
      });
      if (due.length === 0) continue;
      record = await issue(folder, record, holder, due);
      lines.push(`Renewed the ${holder.kind} ${holder.name}.`);
    }
    for (const port of limiting) {
      const problem = `the ${port} CA and its certificates end at ${timeText(endOfSigner(port))}`;
      program.stderr.write(`Warning: ${problem}. Replace the CA with "quorate cert replace-ca".\n`);
    }
    return { record, lines };
  });
}
