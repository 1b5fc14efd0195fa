import { decodeUtf8, encodeBase64 } from '@quorate/api';
import { type LeaseOrigin, originText, type StoredKey } from './record.ts';
import { recordOf, type TtlSource } from './record-of.ts';
import { Warnings } from './warnings.ts';

/** `json` has one object in each line, and `yaml` is a list. */
export type ExportFormat = 'json' | 'yaml';

const pieceCharactersMin = 64 * 1024;

/** Returns bytes as the field `NAME` if they are UTF-8, and otherwise as `NAMEBase64`. */
export function textField(name: string, bytes: Uint8Array): Record<string, string> {
  const text = decodeUtf8(bytes, 0, bytes.length);
  return text === undefined ? { [`${name}Base64`]: encodeBase64(bytes) } : { [name]: text };
}

const jsonEntry = (fields: object): string => `${JSON.stringify(fields)}\n`;

/** Converts keys to the text of a file. */
export class Exporter {
  readonly warnings = new Warnings();
  count = 0;
  private readonly ttls: TtlSource;
  private readonly format: ExportFormat;
  private readonly originField: { readonly origin?: string };

  /** @param origin lets an import into the same cluster return the keys to their leases */
  constructor(ttls: TtlSource, format: ExportFormat, origin?: LeaseOrigin) {
    this.ttls = ttls;
    this.format = format;
    this.originField = origin === undefined ? {} : { origin: originText(origin) };
  }

  /** Yields the text of the next keys in pieces, each of which ends with a whole entry. */
  async *texts(keys: Iterable<StoredKey>): AsyncGenerator<string> {
    const entryOf = this.format === 'json' ? jsonEntry : (await import('./yaml-entry.ts')).yamlEntry;
    let text = '';
    for (const stored of keys) {
      const { key, value, lease } = await recordOf(stored, this.ttls, this.warnings);
      const fields = Object.assign(textField('key', key), textField('value', value));
      if (lease?.ttlSeconds !== undefined)
        Object.assign(fields, { lease: lease.id, ttl: lease.ttlSeconds }, this.originField);
      else if (lease !== undefined) fields.lease = lease.id;
      text += entryOf(fields);
      this.count++;
      if (text.length < pieceCharactersMin) continue;
      yield text;
      text = '';
    }
    if (text !== '') yield text;
  }
}
