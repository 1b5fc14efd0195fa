import { resolve } from 'node:path';
import {
  type ClusterRecord,
  currentCertificate,
  folderOf,
  type Holder,
  pairName,
  portsOf,
  trustedAuthorities,
} from './cluster-record.ts';
import { caFileNames, configFile, configFileName, ctlEnvironment, unitEnvironment } from './settings-files.ts';

export interface DerivedFile {
  /** The path is relative to the cluster folder. */
  readonly path: string;
  readonly content: string | Buffer;
  readonly isSecret?: boolean;
  /** The file is written only if it is missing, because the operator may edit it. */
  readonly isEditable?: boolean;
}

/** Returns all files of a holder's folder except for the keys. @param root is the cluster folder */
export function derivedFiles(root: string, record: ClusterRecord, holder: Holder): DerivedFile[] {
  const at = (name: string) => `${folderOf(holder)}/${name}`;
  const certificates = portsOf(holder).flatMap((port) => {
    const trusted = trustedAuthorities(record.authorities[port]).map(({ pem }) => pem);
    return [
      { path: at(caFileNames[port]), content: trusted.join('') },
      { path: at(`${pairName(holder, port)}.crt`), content: currentCertificate(holder, port)?.pem ?? '' },
    ];
  });
  if (holder.kind === 'user')
    return [...certificates, { path: at('ctl.env'), content: ctlEnvironment(record, resolve(root, at('ctl.env'))) }];
  return [
    ...certificates,
    ...portsOf(holder).map((port) => ({
      path: at(`${port}.crl`),
      content: Buffer.from(record.revocationLists[port], 'base64'),
    })),
    { path: at('join-token'), content: `${record.joinToken}\n`, isSecret: true },
    { path: at(configFileName), content: configFile(record, holder), isEditable: true },
    { path: at('quorate.env'), content: unitEnvironment(record, holder), isEditable: true },
  ];
}
