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

  /** Returns names and values in order, without pseudo-headers. */
  entries(): [string, string][] {
    const all: [string, string][] = [];
    for (const field of this.fields) {
      if (field.kind < FieldKind.method || field.kind > FieldKind.status) all.push([field.name, field.value]);
    }
    return all;
  }
}

export const emptyMetadata = new Metadata([]);
