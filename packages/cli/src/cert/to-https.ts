import { services } from '@quorate/api';
import { parseDocument } from 'yaml';
import { durationOf } from '../backup/times.ts';
import type { Invocation } from '../command-line/command.ts';
import { changeCluster, findHolder, requireCurrentMembers } from './change-cluster.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import { type ClusterRecord, folderOf, type Member, membersOf, ports, withHolder } from './cluster-record.ts';
import { urlOf } from './member-address.ts';
import { asRoot } from './root-client.ts';
import { configFileName, urlSettings, yamlOptions } from './settings-files.ts';

const { MemberList, MemberUpdate } = services.Cluster.methods;

/**
 * Ends the plain connections of a member from `create --from-http`. All members must have their certificates, because
 * they connect to this member with TLS from now on. The member that was changed before must have restarted.
 */
export function toHttps(invocation: Invocation): Promise<void> {
  return changeCluster(invocation, async (folder, before) => {
    const holder = findHolder(before, invocation.args[0] ?? '');
    if (holder.kind !== 'member') throw failure(`${holder.name} is a user, not a member`);
    const lines = [`Restart ${holder.name} with its folder. It then accepts only https.`];
    if (!holder.usesHttp) return { record: before, lines: [`The settings of ${holder.name} have only https already.`] };
    await requireCurrentMembers(invocation, folder, before, ports);
    const member = { ...holder, usesHttp: false };
    const record = withHolder(before, member);
    const files = await Promise.all(membersOf(record).map((each) => withNewUrls(folder, record, each, member)));
    // The record changes last, so that a repetition completes these two steps.
    await updatePeerUrl(folder, record, member, durationOf(invocation.flags, 'timeout'));
    for (const file of files) await folder.write(file);
    for (const each of membersOf(record)) folder.changed.add(folderOf(each));
    return { record, lines };
  });
}

/** Returns the settings of `owner`. A member that has lost its data finds the others by its `initial-cluster`. */
async function withNewUrls(folder: ClusterFolder, record: ClusterRecord, owner: Member, moved: Member) {
  const path = `${folderOf(owner)}/${configFileName}`;
  const document = parseDocument(String(await folder.read(path)), yamlOptions);
  if (document.errors.length > 0) throw failure(`${folder.path(path)}: ${document.errors[0]?.message}`);
  for (const [key, value] of Object.entries(urlSettings(record, owner)))
    if (owner === moved || key === 'initial-cluster') document.set(key, value);
  return { path, content: document.toString(yamlOptions) };
}

async function updatePeerUrl(folder: ClusterFolder, record: ClusterRecord, member: Member, timeoutMs: number) {
  await asRoot(folder, record, { purpose: `change the peer URL of ${member.name}`, timeoutMs }, async (client) => {
    const { members } = await client.call(MemberList, { linearizable: true });
    const unknown = members.find(({ name }) => !membersOf(record).some((each) => each.name === name));
    if (unknown !== undefined)
      throw failure(`the cluster has a member at ${unknown.peerUrls} that has no folder, and so no certificates`);
    const id = members.find(({ name }) => name === member.name)?.id;
    if (id === undefined) throw failure(`the cluster has no member ${member.name}`);
    await client.call(MemberUpdate, { id, peerUrls: [urlOf(member, 'peer')] });
  });
}
