import { decodeBase64, encodeBase64 } from '@quorate/api';
import { assert, concatBytes, finishSteps, latin1ToBytes, type Steps, writeUint32BE } from '@quorate/base';

/*
 * Implements bcrypt (Provos and Mazières, A Future-Adaptable Password Scheme, 1999). A password of etcd can be empty
 * or any bytes, and a member must hash it in steps to apply an entry of etcd 3.4. `bcryptjs` takes only strings,
 * `hash-wasm` is asynchronous and rejects an empty password, and `bcrypt` is native code.
 *
 *     $2a$10$ 22 characters of salt | 31 characters of hash        10 is the cost: 2^10 rounds
 */
export const costMin = 4;
export const costMax = 31;
export const saltBytes = 16;

const hashFormat = /^\$2[a-z]?\$(\d\d)\$([./A-Za-z\d]{22})([./A-Za-z\d]{31})$/;
const standardAlphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const bcryptAlphabet = './ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** The state of Blowfish has 18 subkeys, and then four S-boxes of 256 words. */
const subkeys = 18;
const stateWords = subkeys + 4 * 256;

/** Hashes the first 72 bytes of a password, in the format that etcd writes. */
export function hashPassword(password: Uint8Array, cost: number, salt: Uint8Array): string {
  return finishSteps(hashPasswordInSteps(password, cost, salt));
}

export function* hashPasswordInSteps(password: Uint8Array, cost: number, salt: Uint8Array): Steps<string> {
  assert(cost >= costMin && cost <= costMax && salt.length === saltBytes, 'the parameters of bcrypt are valid');
  return `$2a$${String(cost).padStart(2, '0')}$${encode(salt)}${yield* digest(password, cost, salt)}`;
}

/** Returns whether the password has this hash. No password has a malformed hash, such as an empty one. */
export function matchesHash(password: Uint8Array, hash: string): boolean {
  const [, costText, saltText = '', expected = ''] = hashFormat.exec(hash) ?? [];
  const cost = Number(costText);
  const salt = decodeBase64(translate(saltText, bcryptAlphabet, standardAlphabet));
  if (!(cost >= costMin && cost <= costMax) || salt === undefined) return false;
  const actual = finishSteps(digest(password, cost, salt));
  // The time of the comparison must not depend on the position of the first difference.
  let differences = 0;
  for (let i = 0; i < actual.length; i++) differences |= actual.charCodeAt(i) ^ expected.charCodeAt(i);
  return differences === 0;
}

function* digest(password: Uint8Array, cost: number, salt: Uint8Array): Steps<string> {
  const keyWords = wordsOf(concatBytes([password, new Uint8Array(1)]), subkeys);
  const saltWords = wordsOf(salt, subkeys);
  const noSalt = new Int32Array(4);
  const state = (yield* initialState()).slice();
  expandKey(state, keyWords, saltWords);
  for (let round = 0; round < 2 ** cost; round++) {
    expandKey(state, keyWords, noSalt);
    expandKey(state, saltWords, noSalt);
    yield;
  }
  const text = wordsOf(latin1ToBytes('OrpheanBeholderScryDoubt'), 6);
  const bytes = new Uint8Array(4 * text.length);
  for (let at = 0; at < text.length; at += 2) {
    for (let i = 0; i < 64; i++) encrypt(state, text[at] as number, text[at + 1] as number, text, at);
  }
  for (const [i, word] of text.entries()) writeUint32BE(word >>> 0, bytes, 4 * i);
  return encode(bytes.subarray(0, -1));
}

/** Returns big-endian words of the bytes, which repeat as often as necessary. */
function wordsOf(bytes: Uint8Array, count: number): Int32Array {
  const words = new Int32Array(count);
  for (let i = 0; i < 4 * count; i++)
    words[i >> 2] = ((words[i >> 2] as number) << 8) | (bytes[i % bytes.length] as number);
  return words;
}

/** Mixes the key into the subkeys, and then replaces the state with a chain of encrypted blocks. */
function expandKey(state: Int32Array, key: Int32Array, salt: Int32Array): void {
  for (let i = 0; i < subkeys; i++) state[i] = (state[i] as number) ^ (key[i] as number);
  let left = 0;
  let right = 0;
  for (let at = 0; at < stateWords; at += 2) {
    encrypt(state, left ^ (salt[at & 3] as number), right ^ (salt[(at + 1) & 3] as number), state, at);
    left = state[at] as number;
    right = state[at + 1] as number;
  }
}

/** Encrypts one block with Blowfish, and writes it to `target` at `at`. */
function encrypt(state: Int32Array, firstWord: number, secondWord: number, target: Int32Array, at: number): void {
  let left = firstWord ^ (state[0] as number);
  let right = secondWord;
  for (let i = 1; i < subkeys - 1; i += 2) {
    right ^= substitute(state, left) ^ (state[i] as number);
    left ^= substitute(state, right) ^ (state[i + 1] as number);
  }
  target[at] = right ^ (state[subkeys - 1] as number);
  target[at + 1] = left;
}

function substitute(state: Int32Array, word: number): number {
  const sum = (state[subkeys + (word >>> 24)] as number) + (state[subkeys + 256 + ((word >>> 16) & 0xff)] as number);
  const mixed = sum ^ (state[subkeys + 512 + ((word >>> 8) & 0xff)] as number);
  return (mixed + (state[subkeys + 768 + (word & 0xff)] as number)) | 0;
}

let digitsOfPi: Int32Array | undefined;

/** Returns the fraction of π in words of 32 bits. The first call computes it by Machin's formula. */
function* initialState(): Steps<Int32Array> {
  if (digitsOfPi !== undefined) return digitsOfPi;
  // Two more words absorb the rounding errors.
  const one = 1n << BigInt(32 * (stateWords + 2));
  const arctanOfInverse = function* (x: bigint): Steps<bigint> {
    let sum = 0n;
    for (let power = one / x, n = 1n; power !== 0n; power /= -x * x, n += 2n) {
      sum += power / n;
      yield;
    }
    return sum;
  };
  const hex = (16n * (yield* arctanOfInverse(5n)) - 4n * (yield* arctanOfInverse(239n))).toString(16).slice(1);
  digitsOfPi = Int32Array.from({ length: stateWords }, (_, i) => Number.parseInt(hex.slice(8 * i, 8 * i + 8), 16));
  return digitsOfPi;
}

function encode(bytes: Uint8Array): string {
  return translate(encodeBase64(bytes).replaceAll('=', ''), standardAlphabet, bcryptAlphabet);
}

function translate(text: string, from: string, to: string): string {
  return Array.from(text, (character) => to[from.indexOf(character)]).join('');
}
