import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type CertificateFields,
  type Issuer,
  writeCertificate,
  writeRevocationList,
} from '../node/certificate-writer.ts';

export interface PairOptions extends Partial<Omit<CertificateFields, 'subject'>> {
  readonly commonName?: string;
  /** The hash of the authority's signature. */
  readonly digest?: Issuer['digest'];
}

/** The files of a certificate and its key. */
export interface PairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** A temporary folder for files, which `remove` deletes. */
export class CertificateFolder {
  readonly path = mkdtempSync(join(tmpdir(), 'quorate-tls-'));
  private fileCount = 0;

  /** Writes a file, by default with a new name, and returns its path. */
  write(content: string | Uint8Array, name = `${++this.fileCount}.pem`): string {
    const path = join(this.path, name);
    writeFileSync(path, content);
    return path;
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

const dayMs = 86_400_000;

function makeKeys(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' });
}

/** A certificate authority for tests. */
export class Authority {
  readonly certificate: string;
  private readonly issuer: Issuer;

  constructor(commonName = 'authority', validity = validNow()) {
    const { publicKey, privateKey } = makeKeys();
    const name = { commonName };
    this.issuer = { name, privateKey };
    this.certificate = writeCertificate(
      { ...validity, subject: name, publicKey, hosts: [], isAuthority: true, usages: [] },
      this.issuer,
    );
  }

  /** Issues a certificate with its key, in PEM. By default it is valid for 127.0.0.1, for servers and clients. */
  issue(options: PairOptions = {}): { readonly cert: string; readonly key: string } {
    const { commonName, digest, ...rest } = options;
    const { publicKey, privateKey } = makeKeys();
    const fields: CertificateFields = {
      ...validNow(),
      subject: commonName === undefined ? {} : { commonName },
      publicKey,
      hosts: ['127.0.0.1'],
      isAuthority: false,
      usages: ['server', 'client'],
      ...rest,
    };
    return {
      cert: writeCertificate(fields, digest === undefined ? this.issuer : { ...this.issuer, digest }),
      key: privateKey.export({ type: 'sec1', format: 'pem' }) as string,
    };
  }

  /** Issues a certificate with its key in files. */
  issueFiles(folder: CertificateFolder, options: PairOptions = {}): PairFiles {
    const { cert, key } = this.issue(options);
    return { certFile: folder.write(cert), keyFile: folder.write(key) };
  }

  revoke(...serialNumbers: readonly Uint8Array[]): Buffer {
    return writeRevocationList(serialNumbers, this.issuer, new Date());
  }
}

function validNow(): { readonly notBefore: Date; readonly notAfter: Date } {
  return { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + 30 * dayMs) };
}
