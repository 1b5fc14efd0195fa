// Converts the reflection tree of protobufjs into the plain model that emit.ts uses.
import assert from 'node:assert/strict';
import protobuf from 'protobufjs';
import { alwaysPresent, bigintFields, isByteText, proto2Unwritten, rawFields, saturates, triState } from './tables.ts';

export interface TypeName {
  readonly package: string;
  readonly name: string;
  readonly fullName: string;
}

export type Field = ReturnType<typeof readField>;

export interface Message extends TypeName {
  readonly comment: string | null;
  readonly since: string | undefined;
  readonly fields: readonly Field[];
  /** The fields of the Raw form, if the message has one. */
  readonly rawFields: readonly Field[] | undefined;
  recursive?: boolean;
  usedOutside?: boolean;
}

export type Enum = Pick<protobuf.Enum, 'name' | 'comment' | 'values' | 'comments'>;

interface Package {
  readonly name: string;
  readonly alias: string;
  readonly file: string;
  readonly messages: Message[];
  readonly enums: Enum[];
}

export type Model = ReturnType<typeof readModel>;

/** range_end → rangeEnd, peerURLs → peerUrls, remaining_TTL → remainingTtl, NodeID → nodeId. */
function camelCase(name: string) {
  const words = name.match(/[A-Z]{2,}s?(?=[A-Z][a-z]|_|$)|[A-Z]?[a-z0-9]+|[A-Z]+/g) ?? [];
  return words
    .map((word, i) => (i === 0 ? word.toLowerCase() : word.charAt(0).toUpperCase() + word.slice(1).toLowerCase()))
    .join('');
}

/** Applies protobuf's rule for JSON names: it removes each underscore and makes the next letter a capital. */
function jsonName(name: string) {
  return name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
}

const fullName = (object: protobuf.ReflectionObject) => object.fullName.slice(1);

function packageOf(object: protobuf.ReflectionObject) {
  let parent = object.parent;
  while (parent instanceof protobuf.Type) parent = parent.parent;
  return fullName(parent ?? assert.fail(`${object.name} has no package`));
}

/**
 * Returns the name of a type in its file. A nested type keeps its own name, except that `Type` gets the parent's name
 * in front.
 */
function localName(object: protobuf.ReflectionObject) {
  if (!(object.parent instanceof protobuf.Type)) return object.name.charAt(0).toUpperCase() + object.name.slice(1);
  return object.name === 'Type' ? object.parent.name + object.name : object.name;
}

const option = (object: protobuf.ReflectionObject, name: string): string | undefined =>
  object.options?.[`(versionpb.${name})`];

function kindOf(field: protobuf.Field): string {
  if (field.resolvedType instanceof protobuf.Enum) return 'enum';
  if (field.resolvedType) return 'message';
  if (!['bool', 'bytes', 'string', 'uint32', 'int64', 'uint64'].includes(field.type)) {
    throw new Error(`${fullName(field)}: type ${field.type} has no codec yet`);
  }
  return field.type;
}

function readField(field: protobuf.Field, proto2: boolean) {
  const name = fullName(field);
  const messageName = name.slice(0, name.lastIndexOf('.'));
  const kind = kindOf(field);
  const big = (kind === 'int64' || kind === 'uint64') && bigintFields.has(field.name);
  const oneof = field.partOf && !field.partOf.isProto3Optional ? field.partOf.name : undefined;
  const label = field.map ? 'map' : field.repeated ? 'repeated' : undefined;
  const always = alwaysPresent.has(name);
  return {
    name: field.name,
    key: camelCase(field.name),
    jsonName: jsonName(field.name),
    number: field.id,
    kind,
    big,
    saturates: kind === 'int64' && !big && saturates(messageName, field.name),
    label,
    oneof,
    always,
    // The value is `undefined` when the field is not set.
    presence: label === undefined && ((kind === 'message' && !always) || oneof !== undefined || triState.has(name)),
    // The field is written even when it is zero.
    alwaysWritten:
      proto2 && label === undefined && kind !== 'bytes' && kind !== 'message' && !proto2Unwritten.has(name),
    strictUtf8: !proto2,
    byteText: kind === 'string' && isByteText(messageName, field.name),
    packed: label === 'repeated' && !['bytes', 'string', 'message'].includes(kind) && field.packed,
    since: option(field, 'etcd_version_field'),
    comment: field.comment,
    type: field.resolvedType
      ? {
          package: packageOf(field.resolvedType),
          name: localName(field.resolvedType),
          fullName: fullName(field.resolvedType),
        }
      : undefined,
  };
}

function readMessage(type: protobuf.Type): Message {
  const proto2 = Reflect.get(type, '_edition') === 'proto2';
  const fields = type.fieldsArray.map((field) => readField(field, proto2));
  const raw = rawFields[fullName(type)];
  const isRaw = typeof raw === 'function' ? raw : (name: string) => raw?.includes(name);
  return {
    fullName: fullName(type),
    package: packageOf(type),
    name: localName(type),
    comment: type.comment,
    since: option(type, 'etcd_version_msg'),
    fields,
    rawFields:
      raw && fields.map((f) => (f.kind === 'message' && isRaw(f.name) ? { ...f, kind: 'raw', type: undefined } : f)),
  };
}

/** Marks messages that can contain themselves through other messages. Their decoders count the depth. */
function markRecursive(messages: readonly Message[], byName: ReadonlyMap<string, Message>) {
  const reaches = (target: string, seen: Set<string>, fields: readonly Field[]): boolean =>
    fields.some((field) => {
      const next = field.type && field.kind === 'message' ? field.type.fullName : undefined;
      if (next === undefined) return false;
      if (next === target) return true;
      if (seen.has(next)) return false;
      seen.add(next);
      return reaches(target, seen, byName.get(next)?.fields ?? []);
    });
  for (const message of messages) {
    message.recursive = reaches(message.fullName, new Set(), message.fields);
  }
}

function markUsedOutside(messages: readonly Message[], byName: ReadonlyMap<string, Message>) {
  for (const message of messages) {
    for (const { kind, type } of message.fields) {
      const used = kind === 'message' && type !== undefined ? byName.get(type.fullName) : undefined;
      if (used !== undefined && used.package !== message.package) used.usedOutside = true;
    }
  }
}

export function readModel(root: protobuf.Root) {
  const packages = new Map<string, Package>();
  const all: Message[] = [];
  const packageOfName = (name: string) => {
    const alias = name.split('.').length > 1 ? 'healthpb' : name;
    return packages.getOrInsert(name, { name, alias, file: alias, messages: [], enums: [] });
  };
  const visit = (object: protobuf.ReflectionObject) => {
    if (fullName(object).startsWith('google')) return;
    if (object instanceof protobuf.Type) {
      const message = readMessage(object);
      all.push(message);
      packageOfName(message.package).messages.push(message);
    }
    if (object instanceof protobuf.Enum) {
      packageOfName(packageOf(object)).enums.push({
        name: localName(object),
        comment: object.comment,
        values: object.values,
        comments: object.comments ?? {},
      });
    }
    if (object instanceof protobuf.Namespace) for (const child of object.nestedArray) visit(child);
  };
  visit(root);
  const byName = new Map(all.map((message) => [message.fullName, message]));
  markRecursive(all, byName);
  markUsedOutside(all, byName);
  return { packages, messages: byName };
}
