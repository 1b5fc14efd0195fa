import { latin1ToBytes } from '@quorate/base';
import { FieldKind, type HeaderField } from '../hpack/header-field.ts';

/**
 * The headers of a call. Names are lower case. The object is immutable, because calls with the same headers share it.
 */
export class Metadata {
  private readonly fields: readonly HeaderField[];

  constructor(fields: readonly HeaderField[]) {
    this.fields = fields;
  }

  /** Returns the first value with this name, pseudo-headers included. It is latin1: each character is one byte. */
  get(name: string): string | undefined {
    for (const field of this.fields) if (field.name === name) return field.value;
    return undefined;
  }

  /** Returns all values with this name in order. */
  getAll(name: string): string[] {
    const values: string[] = [];
    for (const field of this.fields) if (field.name === name) values.push(field.value);
    return values;
  }

  /** Returns the first value of a `-bin` name, decoded, or undefined if there is none or it is malformed. */
  getBytes(name: string): Uint8Array | undefined {
    const value = this.get(name);
    return value === undefined ? undefined : base64Decode(value);
  }

  /** Returns names and values in order, without pseudo-headers. */
  entries(): [string, string][] {
    const all: [string, string][] = [];
    for (const field of this.fields) {
      if (field.kind < FieldKind.method || field.kind > FieldKind.status) all.push([field.name, field.value]);
    }
    return all;
  }
}

interface Base64 {
  atob(text: string): string;
  btoa(text: string): string;
}
const base64 = globalThis as unknown as Base64;

function base64Decode(text: string): Uint8Array | undefined {
  try {
    return latin1ToBytes(base64.atob(text));
  } catch {
    // The client sent a malformed value, which counts as missing.
    return undefined;
  }
}

/** Encodes bytes as the value of a `-bin` header: base64 without padding. */
export function base64Encode(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return base64.btoa(text).replace(/=+$/, '');
}

export const emptyMetadata = new Metadata([]);
