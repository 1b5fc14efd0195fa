/** The initial values of a message; missing fields get their defaults. Sub-messages must be complete. */
export type Init<M> = { [Key in keyof M]?: M[Key] | undefined };

/**
 * Converts between bytes and messages. A message is a plain object with all fields of its type in a fixed order. Use
 * `create` to make a message.
 */
export interface Codec<M> {
  /** The full name, for example `etcdserverpb.PutRequest`. */
  readonly name: string;
  create(init?: Init<M>): M;
  /**
   * Reads `bytes[start, end)`, by default all bytes. Fields of type bytes are views of the input, not copies.
   * @throws DecodeError
   */
  decode(bytes: Uint8Array, start?: number, end?: number): M;
  byteLength(message: M): number;
  /**
   * Writes the message into `target` at `position`, where `byteLength` bytes must be available.
   * @returns the position after the message.
   */
  write(message: M, target: Uint8Array, position: number): number;
  /** Encodes the message into a new array. A small array may share its memory with other arrays; see `allocate`. */
  encode(message: M): Uint8Array;
}

/** A {@link Codec} with a description of the fields, which the JSON mapping and the tools use. */
export interface MessageCodec<M> extends Codec<M> {
  /** The fields in the order of their declaration, which is also their order in JSON. */
  readonly fields: readonly Field[];
  /** The etcd release that introduced the message, for example `3.4`. */
  readonly since?: string;
}

/** Every message type can be assigned to this type. */
export type AnyMessageCodec = MessageCodec<object>;

/** The numbers of an enum by name. Enums are open: a decoded message can contain other numbers. */
export interface EnumValues {
  readonly [name: string]: number;
}

/** Describes one field of a protobuf message. */
export interface Field {
  /** The name in the .proto file and in JSON output. */
  readonly name: string;
  /** The property of the message object. */
  readonly key: string;
  /** The second name that JSON input may use. */
  readonly jsonName: string;
  readonly number: number;
  readonly kind: 'bool' | 'bytes' | 'string' | 'uint32' | 'int64' | 'uint64' | 'enum' | 'message';
  /** If true, the value is a `bigint`. Other 64-bit integers are `number`s that are safe integers. */
  readonly big?: true;
  /** The value is a `bigint` if it is not a safe integer, and otherwise a `number`. */
  readonly bigIfUnsafe?: true;
  /** A value outside the safe integers becomes the nearest safe integer. In other fields such a value is an error. */
  readonly saturates?: true;
  /** The string may stand for bytes that are not UTF-8; see `decodeByteText`. */
  readonly byteText?: true;
  readonly label?: 'repeated' | 'map';
  /** The name of the oneof to which the field belongs. */
  readonly oneof?: string;
  /** The value is `undefined` when the field is not set, which is different from zero. */
  readonly presence?: true;
  /** The etcd release that introduced the field, if the field is newer than its message. */
  readonly since?: string;
  readonly values?: EnumValues;
  readonly enumName?: string;
  /** The type of the field, or of the values of a map. The keys of a map are strings. */
  readonly message?: () => AnyMessageCodec;
}
