import { formatTime } from '@quorate/text-formats';
import { toText } from '../../gateway/bytes.ts';
import { parseJson } from './json.ts';
import { bytesField, describeMessage, type FieldSchema, fieldsIn, type Schema } from './protobuf.ts';

// The numbers and names are those of k8s.io/apimachinery/pkg/apis/meta/v1/generated.proto.

type Reader = NonNullable<FieldSchema['read']>;

/** The end of the year 9999, after which a time has no text. */
const secondsMax = 253_402_300_799;

const message =
  (schema: Schema): Reader =>
  (value) => {
    const fields = fieldsIn(value);
    return fields && describeMessage(fields, schema);
  };

/** A time is a message with the seconds since 1970 in field 1. */
const time: Reader = (value) => {
  const seconds = fieldsIn(value)?.find(({ number }) => number === 1)?.value;
  if (seconds === undefined || !('digits' in seconds) || Number(seconds.digits) > secondsMax) return undefined;
  return { kind: 'string', text: formatTime(Number(seconds.digits) * 1_000) };
};

const boolean: Reader = (value) =>
  'digits' in value ? { kind: 'literal', source: String(value.digits !== '0') } : undefined;

/** The message has JSON text in field 1. */
const json: Reader = (value) => parseJson(toText(bytesField(fieldsIn(value), 1) ?? '') ?? '');

const ownerReference: Schema = {
  1: { name: 'kind' },
  3: { name: 'name' },
  4: { name: 'uid' },
  5: { name: 'apiVersion' },
  6: { name: 'controller', read: boolean },
  7: { name: 'blockOwnerDeletion', read: boolean },
};

const managedFieldsEntry: Schema = {
  1: { name: 'manager' },
  2: { name: 'operation' },
  3: { name: 'apiVersion' },
  4: { name: 'time', read: time },
  6: { name: 'fieldsType' },
  7: { name: 'fieldsV1', read: json },
  8: { name: 'subresource' },
};

const objectMeta: Schema = {
  1: { name: 'name' },
  2: { name: 'generateName' },
  3: { name: 'namespace' },
  4: { name: 'selfLink' },
  5: { name: 'uid' },
  6: { name: 'resourceVersion' },
  7: { name: 'generation' },
  8: { name: 'creationTimestamp', read: time },
  9: { name: 'deletionTimestamp', read: time },
  10: { name: 'deletionGracePeriodSeconds' },
  11: { name: 'labels', repeats: 'map' },
  12: { name: 'annotations', repeats: 'map' },
  13: { name: 'ownerReferences', repeats: 'list', read: message(ownerReference) },
  14: { name: 'finalizers', repeats: 'list' },
  15: { name: 'clusterName' },
  17: { name: 'managedFields', repeats: 'list', read: message(managedFieldsEntry) },
};

/** All stored objects have their metadata in field 1. The other fields depend on the kind. */
export const objectSchema: Schema = { 1: { name: 'metadata', read: message(objectMeta) } };
