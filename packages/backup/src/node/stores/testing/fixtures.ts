import fs from 'node:fs';
import type https from 'node:https';
import os from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { type Logger, silentLogger } from '@quorate/base';
import type { BackupStore } from '../../../backup-store.ts';
import type { Env } from '../aws-profile.ts';
import { parseTarget, type S3Target } from '../parse-target.ts';
import { defaultS3Limits, type S3Limits } from '../s3-limits.ts';
import { openS3Store } from '../s3-store.ts';
import { MockS3 } from './mock-s3.ts';

export const testPartBytes = 1000;

export function temporaryDirectory(t: TestContext): string {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'quorate-store-'));
  t.after(() => fs.rmSync(directory, { recursive: true, force: true }));
  return directory;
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

export function deferred(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = (): void => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

/** Returns content that stops after `first` until `resume()` is called. */
export function pausedContent(first: Uint8Array) {
  const paused = deferred();
  const resumed = deferred();
  async function* content(): AsyncGenerator<Uint8Array> {
    yield first;
    paused.resolve();
    await resumed.promise;
  }
  return { content: content(), paused: paused.promise, resume: resumed.resolve };
}
