import { isAbsolute } from 'node:path';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import { broughtAuthority, hasKey, ownAuthorityWarnings, provideAuthority, requireSeparate } from './authorities.ts';
import { changeCluster, requireCurrentMembers } from './change-cluster.ts';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import {
  type Authorities,
  type ClusterRecord,
  type Port,
  ports,
  portsOf,
  trustedAuthorities,
} from './cluster-record.ts';
import { issue, withRevocationList } from './issue.ts';

const portsAt = (record: ClusterRecord, step: Authorities['step']): Port[] =>
  ports.filter((port) => record.authorities[port].step === step);

const withAuthorities = (record: ClusterRecord, port: Port, authorities: Authorities): ClusterRecord => ({
  ...record,
  authorities: { ...record.authorities, [port]: authorities },
});

const nextStep = (step: string) =>
  `When all members and all users have their folders, run: quorate cert replace-ca ${step}`;

/** Step 1: everyone trusts a new CA beside the old one. */
export function start(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const chosen = ports.filter((port) => !flags.isSet('only') || flags.text('only') === port);
  if (chosen.length === 0) throw badArguments('--only takes client or peer');
  const unused = ports.find((port) => !chosen.includes(port) && flags.isSet(`${port}-ca-cert`));
  if (unused !== undefined) throw badArguments(`--${unused}-ca-cert has no effect beside --only`);
  return changeCluster(invocation, async (folder, before) => {
    let record = before;
    for (const port of chosen) {
      const authorities = record.authorities[port];
      const { signer } = authorities;
      if (portsAt(record, 'switched').length > 0)
        throw failure('a replacement is in progress. Run "quorate cert replace-ca finish" first');
      const brought = await broughtAuthority(flags, port);
      const pending = authorities.step === 'started' ? authorities.next : undefined;
      const isRepetition = pending !== undefined && (brought ?? pending).pem === pending.pem;
      if (isRepetition && (await hasKey(folder, pending))) continue;
      // The next CA has signed nothing yet, so another one can take its place.
      const next = await provideAuthority(folder, flags, port, signer.generation + 1);
      if (brought === undefined && isAbsolute(signer.keyFile) && !flags.isOn('generate'))
        throw badArguments(`the ${port} CA is your own. Give --${port}-ca-cert and --${port}-ca-key, or --generate`);
      record = withAuthorities(record, port, { step: 'started', signer, next });
      // A CA that cannot sign the certificates must fail now, before anyone copies a folder.
      await signWithNext(folder, record, port);
    }
    requireSeparate(trustedAuthorities(record.authorities.client), trustedAuthorities(record.authorities.peer));
    const done = 'Step 1 of 3: the folders trust the old and the new CAs.';
    return { record, lines: [done, ...ownAuthorityWarnings(flags), nextStep('switch')] };
  });
}

/** Step 2: the new CA signs all certificates. */
export function switchOver(invocation: Invocation): Promise<void> {
  return changeCluster(invocation, async (folder, before) => {
    const started = portsAt(before, 'started');
    if (started.length + portsAt(before, 'switched').length === 0)
      throw failure('no replacement is in progress. Run "quorate cert replace-ca start" first');
    await requireCurrentMembers(invocation, folder, before, started);
    let record = before;
    for (const port of started) record = await signWithNext(folder, record, port);
    return { record, lines: ['Step 2 of 3: the new CAs have signed all certificates.', nextStep('finish')] };
  });
}

async function signWithNext(folder: ClusterFolder, before: ClusterRecord, port: Port): Promise<ClusterRecord> {
  const authorities = before.authorities[port];
  if (authorities.step !== 'started') return before;
  let record = withAuthorities(before, port, {
    step: 'switched',
    signer: authorities.next,
    previous: authorities.signer,
  });
  for (const holder of before.holders)
    if (portsOf(holder).includes(port)) record = await issue(folder, record, holder, [port]);
  return withRevocationList(folder, record, port);
}

/** Step 3: nobody trusts the old CA. */
export function finish(invocation: Invocation): Promise<void> {
  return changeCluster(invocation, async (folder, before) => {
    if (portsAt(before, 'started').length > 0) throw failure('run "quorate cert replace-ca switch" first');
    const switched = portsAt(before, 'switched');
    if (switched.length === 0) return { record: before, lines: ['No replacement is in progress.'] };
    await requireCurrentMembers(invocation, folder, before, switched);
    let record = before;
    for (const port of ports) {
      const authorities = before.authorities[port];
      if (authorities.step !== 'switched') continue;
      const { signer, previous: retired } = authorities;
      record = withAuthorities(record, port, { step: 'finished', signer, retired });
    }
    const lines = ['Step 3 of 3: the folders trust only the new CAs.', 'After the copy, run: quorate cert check'];
    return { record, lines };
  });
}
