import fs from 'node:fs';
import type https from 'node:https';
import os from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { Deferred, type Logger, silentLogger } from '@quorate/base';
import { Authority } from '@quorate/tls/testing';
import type { BackupStore } from '../../../backup-store.ts';
import type { Env } from '../aws-profile.ts';
import { parseTarget, type S3Target } from '../parse-target.ts';
import { defaultS3Limits, type S3Limits } from '../s3-limits.ts';
import { openS3Store } from '../s3-store.ts';
import { allowOnlyLoopback } from './loopback-only.ts';
import { MockS3 } from './mock-s3.ts';

allowOnlyLoopback();

export const testPartBytes = 1000;
export const noKeys = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: undefined };

export function temporaryDirectory(t: TestContext): string {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'quorate-store-'));
  t.after(() => fs.rmSync(directory, { recursive: true, force: true }));
  return directory;
}

export function fileWith(t: TestContext, content: string | Buffer): string {
  const file = path.join(temporaryDirectory(t), 'file');
  fs.writeFileSync(file, content);
  return file;
}

/** Returns the certificate and the key of a server, and the file of their authority. */
export function issueCertificate(t: TestContext, hosts = ['127.0.0.1', 's3.test', 'role.test']) {
  const authority = new Authority();
  return { tls: authority.issue({ commonName: 'server', hosts }), AWS_CA_BUNDLE: fileWith(t, authority.certificate) };
}

/** Returns the key ID, the region and the token of the last request. */
export function lastSigner(s3: MockS3): unknown[] {
  const { authorization = '', 'x-amz-security-token': token } = s3.requests.at(-1)?.headers ?? {};
  return [...(/Credential=(.*?)\/\d+\/(.*?)\//.exec(authorization)?.slice(1) ?? []), token];
}

export async function startMock(t: TestContext, tls?: https.ServerOptions): Promise<MockS3> {
  const s3 = await new MockS3(tls).start();
  t.after(() => s3.stop());
  return s3;
}

/** Opens a store with small parts and short delays. */
export async function openOnMock(
  t: TestContext,
  s3: MockS3,
  options: { target?: string; env?: Env; limits?: Partial<S3Limits>; logger?: Logger } = {},
): Promise<BackupStore> {
  const store = await openS3Store(
    parseTarget(options.target ?? 's3://bucket') as S3Target,
    { env: { ...s3.env, ...options.env }, logger: options.logger ?? silentLogger },
    { ...defaultS3Limits, firstDelayMs: 0.01, partBytes: testPartBytes, ...options.limits },
  );
  t.after(() => store.close());
  return store;
}

export function readAll(store: BackupStore, name: string): Promise<Buffer> {
  return buffer(store.read(name));
}

/** Yields all chunks in one buffer, so that a store that keeps a chunk writes wrong bytes. */
export async function* inChunks(content: Buffer, chunkBytes: number): AsyncGenerator<Uint8Array> {
  const chunk = Buffer.alloc(chunkBytes);
  for (let start = 0; start < content.length; start += chunkBytes)
    yield chunk.subarray(0, content.copy(chunk, 0, start));
}

/** Returns content that stops after `first` until `resume()` is called. */
export function pausedContent(first: Uint8Array) {
  const paused = new Deferred();
  const resumed = new Deferred();
  async function* content(): AsyncGenerator<Uint8Array> {
    yield first;
    paused.resolve();
    await resumed.promise;
  }
  return { content: content(), paused: paused.promise, resume: resumed.resolve };
}
