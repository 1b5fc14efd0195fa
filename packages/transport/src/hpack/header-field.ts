/** The header names that the transport handles. Each field determines its kind once, when it is created. */
export const FieldKind = {
  regular: 0,
  method: 1,
  scheme: 2,
  path: 3,
  authority: 4,
  status: 5,
  contentType: 6,
  te: 7,
  grpcTimeout: 8,
  grpcEncoding: 9,
  contentLength: 10,
  grpcStatus: 11,
  grpcMessage: 12,
  /**
   * The names connection, keep-alive, proxy-connection, transfer-encoding and upgrade, which are malformed in HTTP/2
   * (RFC 9113 section 8.2.2).
   */
  connectionSpecific: 13,
  /** A pseudo-header that RFC 9113 does not define. */
  unknownPseudo: 14,
  /** A name or value with forbidden characters (section 8.2.1). */
  invalid: 15,
  host: 16,
} as const;

const kindByName = new Map<string, number>([
  [':method', FieldKind.method],
  [':scheme', FieldKind.scheme],
  [':path', FieldKind.path],
  [':authority', FieldKind.authority],
  [':status', FieldKind.status],
  ['host', FieldKind.host],
  ['content-type', FieldKind.contentType],
  ['te', FieldKind.te],
  ['grpc-timeout', FieldKind.grpcTimeout],
  ['grpc-encoding', FieldKind.grpcEncoding],
  ['content-length', FieldKind.contentLength],
  ['grpc-status', FieldKind.grpcStatus],
  ['grpc-message', FieldKind.grpcMessage],
  ['connection', FieldKind.connectionSpecific],
  ['keep-alive', FieldKind.connectionSpecific],
  ['proxy-connection', FieldKind.connectionSpecific],
  ['transfer-encoding', FieldKind.connectionSpecific],
  ['upgrade', FieldKind.connectionSpecific],
]);

/** Returns the kind of a field with this name and a valid value. */
export function kindOfName(name: string): number {
  const kind = kindByName.get(name);
  if (kind !== undefined) return kind;
  if (name.length === 0) return FieldKind.invalid;
  if (name.charCodeAt(0) === 0x3a) return FieldKind.unknownPseudo;
  for (let i = 0; i < name.length; i++) {
    const code = name.charCodeAt(i);
    if (code <= 0x20 || code >= 0x7f || code === 0x3a || (code >= 0x41 && code <= 0x5a)) return FieldKind.invalid;
  }
  return FieldKind.regular;
}

/** Space around a value violates RFC 9113 (section 8.2.1), but grpc-go's clients and servers accept it. */
function validValue(value: string): boolean {
  const { length } = value;
  for (let i = 0; i < length; i++) {
    const code = value.charCodeAt(i);
    if (code === 0 || code === 0x0a || code === 0x0d) return false;
  }
  return true;
}

/** One header field. It is immutable except for `derived`. Its value is latin1: each character is one byte. */
export class HeaderField {
  readonly name: string;
  readonly value: string;
  /**
   * The size that counts in the table and in the header list: the length of name and value plus 32 (RFC 7541 section
   * 4.1).
   */
  readonly size: number;
  /** The {@link FieldKind} of the name, even if the value is invalid. */
  readonly nameKind: number;
  /** One of {@link FieldKind}. */
  readonly kind: number;
  /**
   * Data that a higher layer has derived from the value, such as the route of a path. It is kept as long as the field
   * is in a table.
   */
  derived: unknown = undefined;

  constructor(name: string, value: string, nameKind: number = kindOfName(name)) {
    this.name = name;
    this.value = value;
    this.size = name.length + value.length + 32;
    this.nameKind = nameKind;
    this.kind = validValue(value) ? nameKind : FieldKind.invalid;
  }
}
