import { join, posix, win32 } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { shellWord } from '@quorate/text-formats';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { withExitCodes } from '../utl/failures.ts';
import {
  broughtAuthority,
  ownAuthorityWarnings,
  provideAuthority,
  requireSeparate,
  validityFlag,
} from './authorities.ts';
import { saveChange } from './change-cluster.ts';
import { ClusterFolder, failure } from './cluster-folder.ts';
import { type ClusterRecord, type Holder, type Member, membersOf, ports } from './cluster-record.ts';
import { addHolder, requireFree } from './holders.ts';
import { withRevocationList } from './issue.ts';
import { parseMember } from './member-address.ts';
import { requireNewestRecord } from './newest-record.ts';
import { newJoinToken } from './replace-token.ts';
import { configFileName } from './settings-files.ts';

const administrator: Holder = { kind: 'user', name: 'root', isAnonymous: false, certificates: [] };

type Settings = Pick<ClusterRecord, 'validityMs' | 'configDir' | 'dataDir' | 'hasInitialAuth'>;

/** Creates the CAs, and the folders of the members and of the user root. */
export function create(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const usesHttp = flags.isOn('from-http');
  if (usesHttp && !flags.isSet('data-dir'))
    throw badArguments('--from-http needs --data-dir with the present data directory of the members');
  if (usesHttp && flags.isSet('initial-auth') && flags.isOn('initial-auth'))
    throw badArguments(
      '--initial-auth does not change the existing cluster of --from-http. Use "quorate ctl auth enable"',
    );
  const members = args.map(
    (text): Member => ({ kind: 'member', ...parseMember(text), joins: usesHttp, usesHttp, certificates: [] }),
  );
  for (const [i, member] of members.entries()) requireFree([administrator, ...members.slice(0, i)], member);
  const settings = {
    validityMs: validityFlag(flags, 'validity'),
    configDir: absolutePath(flags, 'config-dir'),
    dataDir: absolutePath(flags, 'data-dir'),
    hasInitialAuth: !usesHttp && flags.isOn('initial-auth'),
  };
  return withExitCodes(async () => {
    const folder = await ClusterFolder.open(flags.text('dir'), { creates: true });
    await folder.withLock(async () => {
      const existing = await folder.readRecord();
      if (existing !== undefined && settings.hasInitialAuth && existing.hasInitialAuth !== true)
        throw failure(
          `${folder.root} has a cluster that starts without authentication. Add --initial-auth=false, or use another folder in --dir`,
        );
      if (existing !== undefined && !(await isRepetition(flags, existing, settings, members)))
        throw failure(`${folder.root} has a cluster with other settings. Use "add-member", or another folder in --dir`);
      if (existing !== undefined) await requireNewestRecord(flags, folder, existing, false);
      const record = existing ?? (await newRecord(folder, flags, settings, members));
      const config = posix.join(record.configDir, configFileName);
      const lines = [
        `${folder.root} has the secrets of the cluster. Keep it on this machine, and back up all of it after each change.`,
        `Each member needs its folder at ${record.configDir}, and starts with: quorate --config-file=${config}`,
        `To use "quorate ctl" as root, run: . ${shellWord(join(folder.root, 'users/root/ctl.env'))}`,
        ...ownAuthorityWarnings(flags),
      ];
      await saveChange(invocation, folder, { record, lines });
    });
  });
}

function absolutePath(flags: FlagValues, name: string): string {
  const path = flags.text(name);
  // The members may run on another operating system, and this test accepts the paths of all systems.
  if (win32.isAbsolute(path)) return path;
  throw badArguments(`--${name} must be an absolute path on the machines of the members`);
}

async function newRecord(
  folder: ClusterFolder,
  flags: FlagValues,
  settings: Settings,
  members: readonly Member[],
): Promise<ClusterRecord> {
  const client = await provideAuthority(folder, flags, 'client', 1);
  const peer = await provideAuthority(folder, flags, 'peer', 1);
  requireSeparate([client], [peer]);
  let record: ClusterRecord = {
    format: 1,
    ...settings,
    joinToken: newJoinToken(),
    authorities: { client: { step: 'finished', signer: client }, peer: { step: 'finished', signer: peer } },
    revocationLists: { client: '', peer: '' },
    holders: [],
    revoked: [],
  };
  for (const port of ports) record = await withRevocationList(folder, record, port);
  for (const holder of [...members, administrator]) record = await addHolder(folder, record, holder);
  return record;
}

async function isRepetition(flags: FlagValues, record: ClusterRecord, settings: Settings, members: readonly Member[]) {
  for (const port of ports) {
    const brought = await broughtAuthority(flags, port);
    if (brought !== undefined && brought.pem !== record.authorities[port].signer.pem) return false;
  }
  const isKnown = ({ name, hosts, ports: numbers, joins }: Member) =>
    membersOf(record).some((each) => isDeepStrictEqual(each, { ...each, name, hosts, ports: numbers, joins }));
  const hasAll = members.length >= membersOf(record).filter(({ joins }) => !joins).length;
  return (
    hasAll &&
    members.every(isKnown) &&
    isDeepStrictEqual({ hasInitialAuth: false, ...record }, { ...record, ...settings })
  );
}
