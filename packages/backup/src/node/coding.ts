import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { deflateRaw, inflateRaw } from 'node:zlib';
import { CodedError, messageOf } from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import type { Decoding, Encoding, Transform } from '../coding.ts';
import { damaged } from '../errors.ts';

/** Higher levels take several times as long for a tenth less. */
const level = 1;
/** zlib then returns to the main thread about once for each block. */
const chunkSize = 256 * 1024;

/** Passes a stream through one of age, and ends the source with it. */
function throughAge(convert: (input: ReadableStream<Uint8Array>) => Promise<ReadableStream<Uint8Array>>): Transform {
  return async function* (chunks) {
    const source = Readable.from(chunks, { highWaterMark: 1 });
    const iterator = source[Symbol.asyncIterator]();
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>) => {
      const { done, value } = await iterator.next();
      if (done) controller.close();
      else controller.enqueue(value);
    };
    try {
      yield* await convert(new ReadableStream({ pull }));
    } finally {
      source.destroy();
    }
  };
}

/** @param recipients public keys of age @throws CodedError backup/key */
export async function createEncoding(recipients: readonly string[]): Promise<Encoding> {
  // The result of zlib is a view of its larger buffer, which would stay in memory until the merge.
  const compress = async (block: Uint8Array) =>
    new Uint8Array(
      await promisify(deflateRaw)(block, { level, chunkSize: Math.max(64, Math.min(chunkSize, block.length + 64)) }),
    );
  if (recipients.length === 0) {
    return {
      sha256,
      compress,
      keys: '',
      async *encrypt(chunks) {
        yield* chunks;
      },
    };
  }
  const encrypter = new (await import('age-encryption')).Encrypter();
  for (const [i, recipient] of recipients.entries()) {
    try {
      encrypter.addRecipient(recipient);
    } catch {
      // The text is not repeated, because it may be a secret.
      const problem = /^AGE-SECRET-KEY/i.test(recipient)
        ? 'is a secret key; give its public key, which `age-keygen -y` prints'
        : 'is no public key of age, which begins with age1';
      throw new CodedError('backup/key', `recipient ${i + 1} ${problem}`);
    }
  }
  const keys = createHash('sha256')
    .update([...new Set(recipients)].sort().join())
    .digest('hex')
    .slice(0, 16);
  return { sha256, compress, keys, encrypt: throughAge((input) => encrypter.encrypt(input)) };
}

/** @param identities secret keys of age @throws CodedError backup/key */
export async function createDecoding(identities: readonly string[]): Promise<Decoding> {
  const decrypter = identities.length === 0 ? undefined : new (await import('age-encryption')).Decrypter();
  for (const [i, identity] of identities.entries()) {
    try {
      decrypter?.addIdentity(identity);
    } catch {
      throw new CodedError(
        'backup/key',
        `identity ${i + 1} is no secret key of age, which begins with AGE-SECRET-KEY-`,
      );
    }
  }
  const decrypt = (name: string): Transform =>
    async function* (chunks) {
      if (decrypter === undefined) {
        throw new CodedError('backup/key', 'the backup is encrypted; give its secret key with --identity-file');
      }
      try {
        yield* throughAge((input) => decrypter.decrypt(input))(chunks);
      } catch (error) {
        if (error instanceof CodedError) throw error;
        if (!messageOf(error).startsWith('no identity matched')) throw damaged(name, 'it cannot be decrypted');
        throw new CodedError(
          'backup/key',
          `${name} is encrypted for another key; give that key too, or choose another --timeline`,
        );
      }
    };
  return { sha256, decrypt, decompress: (block) => promisify(inflateRaw)(block, { chunkSize }) };
}

/** Creates a secret key and its public key. */
export async function generateKey(): Promise<{ readonly identity: string; readonly recipient: string }> {
  const age = await import('age-encryption');
  const identity = await age.generateX25519Identity();
  return { identity, recipient: await age.identityToRecipient(identity) };
}
