// Guards the members against a cluster folder from an old backup, and against a wrong clock on this machine.
import { X509Certificate } from 'node:crypto';
import { attempt } from '@quorate/base';
import type { FlagValues } from '../command-line/flag.ts';
import { clockSkewMs, hasKey, timeText, validityOf } from './authorities.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import {
  type ClusterRecord,
  currentCertificate,
  folderOf,
  type Member,
  membersOf,
  type Port,
  pairPath,
  ports,
} from './cluster-record.ts';
import { issue, temporaryPair } from './issue.ts';
import { tryPair } from './running-members.ts';
import { configDirOf, configFileName } from './settings-files.ts';

/** A command must also work while the members are down, so it does not wait long for them. */
const timeoutMs = 5_000;

/** Gives all members new certificates, so that an earlier record shows itself by not knowing them. */
export async function markMembers(folder: ClusterFolder, before: ClusterRecord): Promise<ClusterRecord> {
  let record = before;
  for (const port of ports) {
    const { signer } = before.authorities[port];
    // The operator must be able to finish a replacement, in order to replace such a CA again.
    if (validityOf(signer.pem).notAfterMs < Date.now() || !(await hasKey(folder, signer))) continue;
    for (const member of membersOf(record)) record = await issue(folder, record, member, [port]);
  }
  return record;
}

export async function requireNewestRecord(flags: FlagValues, folder: ClusterFolder, record: ClusterRecord) {
  if (flags.isOn('overwrite')) return;
  const problem = await problemOfRecord(flags, folder, record);
  if (problem !== undefined) throw failure(problem);
}

/** Returns why files from this record, at this machine's time, could harm the members. */
export async function problemOfRecord(
  flags: FlagValues,
  folder: ClusterFolder,
  record: ClusterRecord,
): Promise<string | undefined> {
  const members = membersOf(record);
  for (const member of members) {
    const path = `${pairPath(member, 'client')}.crt`;
    if (isNewer(member, 'client', await folder.read(path))) return outdated(folder, folder.path(path));
    // The keys are written first, so an interrupted command has left them.
    const names = [`${folderOf(member)}/${configFileName}`, `${pairPath(member, 'client')}.key`];
    if ((await Promise.all(names.map((name) => folder.read(name)))).some((content) => content !== undefined)) continue;
    const source = `copy it back from ${configDirOf(record, member)} on the machine of ${member.name}`;
    return `${folder.path(folderOf(member))} has lost its settings. Restore the folder, or ${source}. --overwrite writes the default settings`;
  }
  if (flags.isOn('offline')) return undefined;
  const seen = await Promise.all(members.map((member) => visit(folder, record, member)));
  const ahead = seen.find(({ member, port, served }) => isNewer(member, port, served));
  if (ahead !== undefined) return outdated(folder, `the running member ${ahead.member.name}`);
  const clocksMs = seen.flatMap(({ clockMs }) => clockMs ?? []);
  const [firstMs] = clocksMs;
  if (firstMs === undefined || clocksMs.some((ms) => Math.abs(ms - Date.now()) < clockSkewMs)) return undefined;
  return `the time is ${timeText(Date.now())} on this machine, but ${timeText(firstMs)} on the members. Correct the clock`;
}

async function visit(folder: ClusterFolder, record: ClusterRecord, member: Member) {
  const port: Port = member.usesHttp ? 'client' : 'peer';
  const { signer } = record.authorities[port];
  const pair = (await hasKey(folder, signer)) ? await temporaryPair(folder, signer) : undefined;
  const reaction = await tryPair(member, port, pair, timeoutMs);
  return { member, port, ...(reaction.kind === 'unreachable' ? {} : reaction) };
}

/** A renewal keeps the key. So a valid certificate for that key is from a later record if this record lacks it. */
function isNewer(member: Member, port: Port, bytes: Buffer | undefined): boolean {
  const found = bytes && attempt(() => new X509Certificate(bytes));
  const current = currentCertificate(member, port);
  if (found === undefined || current === undefined || validityOf(found.raw).notAfterMs < Date.now()) return false;
  const isKnown = member.certificates.some(({ serial }) => serial === found.serialNumber);
  return !isKnown && found.publicKey.equals(new X509Certificate(current.pem).publicKey);
}

const outdated = (folder: ClusterFolder, owner: string): string =>
  `${owner} has a certificate that ${folder.path('ca')} does not know, so that folder is out of date. Restore its newest backup. --overwrite continues with this one, and undoes all later revocations and replacements of CAs`;
