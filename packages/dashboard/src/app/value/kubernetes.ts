import type { ByteString } from '../../gateway/bytes.ts';
import type { JsonNode } from './json.ts';
import { objectSchema } from './kubernetes-metadata.ts';
import { bytesField, describeMessage, readFields, textField } from './protobuf.ts';

const magic = 'k8s\0';

/** An object as the API server of Kubernetes stores it. */
export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly content: JsonNode;
}

/**
 * Reads `k8s\0` and a runtime.Unknown message: field 1 has the apiVersion (1) and the kind (2), and field 2 has the
 * object. The first field of each object is its metadata, with the name (1) and the namespace (3).
 */
export function readKubernetesObject(value: ByteString): KubernetesObject | undefined {
  if (!value.startsWith(magic)) return undefined;
  const unknown = readFields(value.slice(magic.length));
  const type = readFields(bytesField(unknown, 1) ?? '');
  const object = readFields(bytesField(unknown, 2) ?? '');
  if (textField(type, 2) === '' || object === undefined) return undefined;
  const metadata = readFields(bytesField(object, 1) ?? '');
  return {
    apiVersion: textField(type, 1),
    kind: textField(type, 2),
    namespace: textField(metadata, 3),
    name: textField(metadata, 1),
    content: describeMessage(object, objectSchema),
  };
}

/** The API server stores custom resources as JSON. Returns undefined for other JSON. */
export function kubernetesObjectOf(content: JsonNode): KubernetesObject | undefined {
  const metadata = memberOf(content, 'metadata');
  const [apiVersion, kind, name] = [textOf(content, 'apiVersion'), textOf(content, 'kind'), textOf(metadata, 'name')];
  if (apiVersion === '' || kind === '' || name === '') return undefined;
  return { apiVersion, kind, namespace: textOf(metadata, 'namespace'), name, content };
}

const memberOf = (node: JsonNode | undefined, name: string): JsonNode | undefined =>
  node?.kind === 'object' ? node.entries.find(([one]) => one === name)?.[1] : undefined;

function textOf(node: JsonNode | undefined, name: string): string {
  const member = memberOf(node, name);
  return member?.kind === 'string' ? member.text : '';
}

/** Returns the kind and the name of a stored object, such as `Pod default/web`, or undefined for other values. */
export function kubernetesTitle(value: ByteString): string | undefined {
  const object = readKubernetesObject(value);
  return object && `${object.kind} ${[object.namespace, object.name].filter(Boolean).join('/')}`;
}
