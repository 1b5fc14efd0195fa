import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { assert, attempt, expiryWarningMs, type Validity } from '@quorate/base';
import { counted } from '@quorate/text-formats';
import { isCertificate, readPem } from '@quorate/tls/node';
import { durationOf } from '../backup/times.ts';
import { exitCodes, type Invocation, SilentExit } from '../command-line/command.ts';
import { alignColumns } from '../command-line/table.ts';
import { withExitCodes } from '../utl/failures.ts';
import { findUnenforcedLimits } from './authentication.ts';
import { timeText, validityOf } from './authorities.ts';
import { printLines } from './change-cluster.ts';
import { ClusterFolder, failure } from './cluster-folder.ts';
import {
  type ClusterRecord,
  currentCertificate,
  membersOf,
  pairPath,
  ports,
  portsOf,
  trustedAuthorities,
} from './cluster-record.ts';
import { derivedFiles } from './derived-files.ts';
import { problemOfRecord } from './newest-record.ts';
import { problemsOfCluster } from './root-client.ts';
import { copyAdvice, problemsOfMembers } from './running-members.ts';

interface Row extends Validity {
  readonly name: string;
}

interface Findings {
  readonly rows: readonly Row[];
  readonly problems: readonly string[];
  /** These lines do not make the check fail. */
  readonly notes: readonly string[];
}

function stateOf(validity: Validity): string {
  const nowMs = Date.now();
  if (nowMs > validity.notAfterMs) return 'expired';
  if (nowMs < validity.notBeforeMs) return 'not yet valid';
  return nowMs >= expiryWarningMs(validity) ? 'ends soon' : 'ok';
}

const isOk = (validity: Validity): boolean => stateOf(validity) === 'ok';

/** Checks the cluster folder and the running members, or the files on the command line. It changes nothing. */
export function check(invocation: Invocation): Promise<void> {
  return withExitCodes(async () => {
    const { args } = invocation;
    const { rows, problems, notes } = await (args.length > 0 ? checkFiles(args) : checkCluster(invocation));
    const columns = ['CERTIFICATE', 'ENDS', 'STATE'];
    const cells = rows.map((row) => [row.name, timeText(row.notAfterMs), stateOf(row)]);
    printLines(invocation, [...alignColumns({ columns, rows: cells }, columns), ...problems, ...notes]);
    if (problems.length > 0 || !rows.every(isOk)) throw new SilentExit(exitCodes.failure);
  });
}

async function checkFiles(paths: readonly string[]): Promise<Findings> {
  const rows: Row[] = [];
  for (const path of paths) {
    const blocks = readPem(await readFile(path)).blocks.filter(isCertificate);
    if (blocks.length === 0) throw failure(`${path} has no certificate in PEM`);
    for (const { bytes, line } of blocks) {
      const certificate = attempt(() => new X509Certificate(bytes));
      if (certificate === undefined) throw failure(`the certificate in line ${line} of ${path} is damaged`);
      const { subject = '' } = certificate;
      rows.push({ name: `${path} (${subject.replaceAll('\n', ', ')})`, ...validityOf(bytes) });
    }
  }
  return { rows, problems: [], notes: [] };
}

async function checkCluster({ flags }: Invocation): Promise<Findings> {
  const folder = await ClusterFolder.open(flags.text('dir'));
  const record = await folder.readRecord();
  assert(record !== undefined, 'an opened folder has a record');
  const authorities = ports.flatMap((port) =>
    trustedAuthorities(record.authorities[port]).map(({ generation, pem }) => ({
      name: `${port} CA ${generation}`,
      ...validityOf(pem),
    })),
  );
  const certificates = record.holders.flatMap((holder) =>
    portsOf(holder).flatMap((port) => {
      const current = currentCertificate(holder, port);
      return current === undefined ? [] : { ...current, name: `${pairPath(holder, port)}.crt` };
    }),
  );
  const rows = [...authorities, ...certificates];
  // The advice below would harm the members in this case.
  const ofRecord = await problemOfRecord(flags, folder, record);
  if (ofRecord !== undefined) return { rows, problems: [`${ofRecord}.`], notes: [] };
  const problems = await problemsOfFiles(folder, record);
  const notes: string[] = [];
  const steps = ports.map((port) => record.authorities[port].step);
  const nextStep = steps.includes('started') ? 'switch' : steps.includes('switched') ? 'finish' : undefined;
  if (nextStep !== undefined)
    notes.push(`The CAs are being replaced. The next step: quorate cert replace-ca ${nextStep}`);
  else if (!authorities.every(isOk)) notes.push('Run: quorate cert replace-ca start');
  else if (!certificates.every(isOk)) notes.push('Run: quorate cert renew');
  for (const { name } of membersOf(record).filter(({ usesHttp }) => usesHttp))
    notes.push(`${name} still accepts http. To end that, run: quorate cert to-https ${name}`);
  if (!flags.isOn('offline')) {
    const timeoutMs = durationOf(flags, 'timeout');
    const found = await problemsOfMembers(folder, record, ports, timeoutMs);
    // A client would wait for a member that it cannot reach, and the check fails anyway.
    problems.push(...(found.length > 0 ? found : await problemsOfClients(folder, record, timeoutMs)));
    const members = counted(membersOf(record).length, 'running member');
    notes.push(found.length > 0 ? copyAdvice : `Tested ${members}: each uses the certificates of its folder.`);
  }
  return { rows, problems, notes };
}

async function problemsOfClients(folder: ClusterFolder, record: ClusterRecord, timeoutMs: number): Promise<string[]> {
  const separate = await problemsOfCluster(folder, record, timeoutMs);
  if (separate.length > 0) return separate;
  const unenforced = await findUnenforcedLimits(folder, record, record.holders, timeoutMs);
  return unenforced === undefined ? [] : [`${unenforced.problem}.`];
}

async function problemsOfFiles(folder: ClusterFolder, record: ClusterRecord): Promise<string[]> {
  const problems: string[] = [];
  for (const holder of record.holders) {
    for (const file of derivedFiles(folder.root, record, holder)) {
      if (await folder.isCurrent(file)) continue;
      problems.push(`${folder.path(file.path)} is missing or out of date. "quorate cert renew" writes it.`);
    }
    for (const port of portsOf(holder)) {
      const keyFile = `${pairPath(holder, port)}.key`;
      const [key, current] = [await folder.readKey(keyFile), currentCertificate(holder, port)];
      if (key === undefined || current === undefined || new X509Certificate(current.pem).checkPrivateKey(key)) continue;
      problems.push(`${folder.path(keyFile)} is not the key of its certificate.`);
    }
  }
  return problems;
}
