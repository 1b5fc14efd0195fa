// Guards the members against a cluster folder from an old backup, and against a wrong clock on this machine.
import { X509Certificate } from 'node:crypto';
import { attempt } from '@quorate/base';
import { parseDocument } from 'yaml';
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
import { issue } from './issue.ts';
import { pairIfSignable, tryPair } from './running-members.ts';
import { configDirOf, configFileName, yamlOptions } from './settings-files.ts';

/** A member that does not respond delays each command by this time. */
const timeoutMs = 5_000;

/**
 * Gives all members new certificates after a change of the CAs, the token, the revocations or the members. An earlier
 * record then shows itself by not knowing these certificates.
 */
export async function markChange(folder: ClusterFolder, before: ClusterRecord, after: ClusterRecord) {
  const stateOf = (record: ClusterRecord) =>
    JSON.stringify([
      record.authorities,
      record.joinToken,
      record.revoked.length,
      membersOf(record).map((each) => [each.name, each.usesHttp]),
    ]);
  if (stateOf(before) === stateOf(after)) return after;
  let record = after;
  for (const port of ports) {
    const { signer } = after.authorities[port];
    // The operator must be able to finish a replacement, in order to replace such a CA again.
    if (validityOf(signer.pem).notAfterMs < Date.now() || !(await hasKey(folder, signer))) continue;
    for (const member of membersOf(record)) record = await issue(folder, record, member, [port]);
  }
  return record;
}

/** @param needsMember makes it an error that no member responds */
export async function requireNewestRecord(
  flags: FlagValues,
  folder: ClusterFolder,
  record: ClusterRecord,
  needsMember: boolean,
) {
  if (flags.isOn('overwrite')) return;
  const problem = await problemOfRecord(flags, folder, record, needsMember);
  if (problem !== undefined) throw failure(problem);
}

/** Returns why files from this record, at this machine's time, could harm the members. */
export async function problemOfRecord(
  flags: FlagValues,
  folder: ClusterFolder,
  record: ClusterRecord,
  needsMember = false,
): Promise<string | undefined> {
  const members = membersOf(record);
  for (const member of members) {
    const problem = await problemOfFolder(folder, record, member);
    if (problem !== undefined) return problem;
  }
  if (flags.isOn('offline')) return undefined;
  const seen = await Promise.all(members.map((member) => visit(folder, record, member)));
  if (needsMember && members.length > 0 && seen.every(({ served }) => served === undefined))
    return 'no member responds with TLS, so nothing shows that this folder is up to date. If it is no old backup, add --offline';
  const ahead = seen.find(({ member, port, served }) => isNewer(member, port, served));
  if (ahead !== undefined) return outdated(folder, `the running member ${ahead.member.name}`);
  const clocksMs = seen.map(({ clockMs }) => clockMs).filter(Number.isFinite);
  const [firstMs] = clocksMs;
  if (firstMs === undefined || clocksMs.some((ms) => Math.abs(ms - Date.now()) < clockSkewMs)) return undefined;
  return `the time is ${timeText(Date.now())} on this machine, but ${timeText(firstMs)} on the members. Correct the clock`;
}

async function problemOfFolder(folder: ClusterFolder, record: ClusterRecord, member: Member) {
  const pair = pairPath(member, 'client');
  if (isNewer(member, 'client', await folder.read(`${pair}.crt`))) return outdated(folder, folder.path(`${pair}.crt`));
  const settings = await folder.read(`${folderOf(member)}/${configFileName}`);
  // The keys are written first, so an interrupted command has left them.
  const isLost = settings === undefined && (await folder.read(`${pair}.key`)) === undefined;
  const peerUrls = parseDocument(String(settings), yamlOptions).get('initial-advertise-peer-urls');
  if (!isLost && (member.usesHttp || !String(peerUrls).includes('http://'))) return undefined;
  const problem = isLost ? 'has lost its settings' : 'has its settings from before "to-https"';
  const source = `copy it back from ${configDirOf(record, member)} on the machine of ${member.name}`;
  return `${folder.path(folderOf(member))} ${problem}. Restore the folder, or ${source}. --overwrite continues without that`;
}

async function visit(folder: ClusterFolder, record: ClusterRecord, member: Member) {
  const port: Port = member.usesHttp ? 'client' : 'peer';
  const pair = await pairIfSignable(folder, record.authorities[port].signer);
  const reaction = await tryPair(member, port, pair, timeoutMs);
  const served = reaction.kind === 'unreachable' ? undefined : reaction.served;
  const [, date = ''] = (reaction.kind === 'accepted' && /^date: (.*)$/im.exec(reaction.response)) || [];
  return { member, port, served, clockMs: Date.parse(date) };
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
