import { createPublicKey } from 'node:crypto';
import { join } from 'node:path';
import { normalizeCertificates } from '@quorate/tls/node';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { withExitCodes } from '../utl/failures.ts';
import { hasKey, newAuthority, timeText, validityFlag, validityOf } from './authorities.ts';
import { ClusterFolder, failure } from './cluster-folder.ts';
import type { Authority } from './cluster-record.ts';
import { sign } from './issue.ts';
import { checkName, parseHost } from './member-address.ts';

/** Writes NAME.crt and NAME.key into a folder that has one CA and no record, as the secrets of Kubernetes need them. */
export function signCertificate({ program, flags, args: [name = '', ...texts] }: Invocation): Promise<void> {
  if (checkName(name).toLowerCase() === 'ca') throw badArguments('the name ca belongs to the files of the CA');
  const subject = { commonName: checkName(flags.text('common-name') || name) };
  const hosts = texts.map((text) => {
    const host = parseHost(text, true);
    if (host === undefined) throw badArguments(`${JSON.stringify(text)} is not an address or a DNS name`);
    return host;
  });
  const usages = hosts.length > 0 ? (['server', 'client'] as const) : (['client'] as const);
  const validityMs = validityFlag(flags, 'validity');
  return withExitCodes(async () => {
    const folder = await ClusterFolder.openWithoutRecord(flags.text('dir'));
    const authority = await provideSingleAuthority(folder, flags);
    const publicKey = createPublicKey(await folder.provideKey(`${name}.key`));
    const content = await sign(folder, authority, validityMs, { subject, hosts, usages, publicKey });
    await folder.saveKeys();
    await folder.write({ path: `${name}.crt`, content });
    program.stdout.write(
      `${join(folder.root, name)}.crt is valid until ${timeText(validityOf(content).notAfterMs)}.\n`,
    );
  });
}

async function provideSingleAuthority(folder: ClusterFolder, flags: FlagValues): Promise<Authority> {
  const files = { generation: 1, keyFile: 'ca.key' };
  const existing = await folder.read('ca.crt');
  if (existing === undefined && (await folder.read(files.keyFile)) === undefined) {
    const pem = await newAuthority(folder, flags, files.keyFile, 'Quorate CA');
    await folder.saveKeys();
    await folder.write({ path: 'ca.crt', content: pem });
    return { ...files, pem };
  }
  const authority = existing && { ...files, pem: String(normalizeCertificates(existing)) };
  if (authority !== undefined && (await hasKey(folder, authority))) return authority;
  throw failure(
    `a renewal needs both ca.crt and ca.key in ${folder.root}, and ca.crt must begin with the CA of that key`,
  );
}
