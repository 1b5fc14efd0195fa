import { isDeepStrictEqual } from 'node:util';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import { changeCluster, findHolder } from './change-cluster.ts';
import type { ClusterFolder } from './cluster-folder.ts';
import { type ClusterRecord, type Holder, type Member, membersOf, ports, portsOf } from './cluster-record.ts';
import { issue, withRevocationList } from './issue.ts';
import { authorityOf, parseMember } from './member-address.ts';
import { writeSharedSettings } from './shared-settings.ts';

const socketsOf = (holder: Holder): string[] =>
  holder.kind === 'member' ? ports.map((port) => authorityOf(holder, port)) : [];

/** Names must differ in more than their case, because some file systems ignore the case. */
export function requireFree(others: readonly Holder[], holder: Holder): void {
  for (const other of others) {
    if (other.name.toLowerCase() === holder.name.toLowerCase())
      throw badArguments(`the name ${holder.name} is taken by the ${other.kind} ${other.name}`);
    const shared = socketsOf(holder).find((socket) => socketsOf(other).includes(socket));
    if (shared !== undefined) throw badArguments(`${other.name} and ${holder.name} both use ${shared}`);
  }
}

export function addHolder(folder: ClusterFolder, record: ClusterRecord, holder: Holder): Promise<ClusterRecord> {
  requireFree(record.holders, holder);
  return issue(folder, record, holder);
}

export function addMember(invocation: Invocation): Promise<void> {
  const given = parseMember(invocation.args[0] ?? '');
  const { name, hosts } = given;
  const member: Member = { kind: 'member', ...given, joins: true, usesHttp: false, certificates: [] };
  return changeCluster(invocation, async (folder, record) => {
    const existing = membersOf(record).find((each) => each.name === name);
    if (existing === undefined) {
      const lines = [`${name} joins the cluster when it starts. etcd needs "quorate ctl member add" first.`];
      const changed = await addHolder(folder, record, member);
      return { record: changed, lines: [...lines, ...(await writeSharedSettings(folder, changed, member))] };
    }
    if (!isDeepStrictEqual(socketsOf(existing), socketsOf(member)))
      throw badArguments(`${name} uses ${socketsOf(existing).join(' and ')}. To move it, revoke it and add it again`);
    if (isDeepStrictEqual(existing.hosts, hosts)) return { record, lines: [`The member ${name} exists already.`] };
    const lines = [`The certificates of ${name} are now for ${hosts.join(', ')}. Its listen URLs are unchanged.`];
    return { record: await issue(folder, record, { ...existing, hosts }), lines };
  });
}

/** Revokes every certificate of a member or a user, including those from before a renewal. */
export function revoke(invocation: Invocation): Promise<void> {
  const [name = ''] = invocation.args;
  return changeCluster(invocation, async (folder, before) => {
    const isNamed = (holder: Holder) => holder.name === name;
    if (before.revoked.some(isNamed) && !before.holders.some(isNamed))
      return { record: before, lines: [`${name} is revoked already.`] };
    const holder = findHolder(before, name);
    const holders = before.holders.filter((each) => each !== holder);
    let record: ClusterRecord = { ...before, holders, revoked: [...before.revoked, holder] };
    for (const port of portsOf(holder)) record = await withRevocationList(folder, record, port);
    const advice =
      holder.kind === 'member'
        ? 'Also run "quorate ctl member remove" with its ID from "member list". If its keys are stolen, replace the CAs too.'
        : 'Members that run etcd keep open connections until you restart them.';
    const lines = [`Members disconnect and reject ${name} once they have their folders.`, advice];
    return { record, lines };
  });
}
