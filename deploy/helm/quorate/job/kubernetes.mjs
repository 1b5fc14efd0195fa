// Calls the API of Kubernetes with the service account of the pod.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { PermanentError } from './retry.mjs';

const readAccount = (name) => readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, 'utf8');

/** Returns the object or the text, or undefined for the statuses in `tolerated`. */
async function call(method, group, path, tolerated, body) {
  const json = JSON.stringify(body) ?? '';
  const sent = request({
    method,
    host: process.env.KUBERNETES_SERVICE_HOST,
    port: process.env.KUBERNETES_SERVICE_PORT,
    path: `${group}/namespaces/${readAccount('namespace')}/${path}`,
    ca: readAccount('ca.crt'),
    // The kubelet renews the token.
    headers: {
      authorization: `Bearer ${readAccount('token')}`,
      'content-length': Buffer.byteLength(json),
      'content-type': `application/${method === 'PATCH' ? 'merge-patch+json' : 'json'}`,
    },
    signal: AbortSignal.timeout(10_000),
  });
  const [response] = await once(sent.on('error', () => {}).end(json), 'response');
  const [status, content] = [response.statusCode, await text(response)];
  if (status < 300) return response.headers['content-type']?.includes('json') ? JSON.parse(content) : content;
  if (tolerated.includes(status)) return undefined;
  throw new (status === 401 ? PermanentError : Error)(`${method} ${path}: ${status} ${content}`);
}

export const getStatefulSet = (name) => call('GET', '/apis/apps/v1', `statefulsets/${name}`, [404]);
export const getPod = (name) => call('GET', '/api/v1', `pods/${name}`, [404]);
export const getLog = (name, container) => call('GET', '/api/v1', `pods/${name}/log?container=${container}`, []);
export const listPods = async (selector) =>
  (await call('GET', '/api/v1', `pods?labelSelector=${encodeURIComponent(selector)}`, [])).items;
export const deletePod = ({ metadata: { name, uid } }) =>
  call('DELETE', '/api/v1', `pods/${name}`, [404, 409], { preconditions: { uid } });
export const getConfigMap = (name) => call('GET', '/api/v1', `configmaps/${name}`, [404]);
export const patchConfigMap = (name, data) => call('PATCH', '/api/v1', `configmaps/${name}`, [], { data });
export const getClaim = (name) => call('GET', '/api/v1', `persistentvolumeclaims/${name}`, [404]);
export const deleteClaim = (name) => call('DELETE', '/api/v1', `persistentvolumeclaims/${name}`, [404]);

/** Returns the status of the main container, beside which a pod may have sidecars. */
export const statusOf = (pod) => pod.status.containerStatuses?.find(({ name }) => name === 'quorate');

/** Creates an object of the core API, unless it exists. */
export const create = (resource, object) => call('POST', '/api/v1', resource, [409], object);

export const patchStatefulSet = (name, body) =>
  call('PATCH', '/apis/apps/v1', `statefulsets/${name}?fieldManager=quorate-job`, [], body);

/**
 * Sets the replicas without becoming the owner of that field, because Helm 4 does not change a field of others.
 * @returns {Promise<number>} the generation of the StatefulSet
 */
export async function scale(name, replicas) {
  const patch = (body) => patchStatefulSet(name, body);
  const { generation, resourceVersion, managedFields: all = [] } = (await patch({ spec: { replicas } })).metadata;
  await patch({ metadata: { resourceVersion, managedFields: all.filter(({ manager }) => manager !== 'quorate-job') } });
  return generation;
}

/** Returns false if the disruption budget refuses, or if the pod has been replaced in the meantime. */
export async function evict({ metadata: { name, uid } }) {
  const eviction = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name },
    deleteOptions: { preconditions: { uid } },
  };
  return (await call('POST', '/api/v1', `pods/${name}/eviction`, [404, 409, 429], eviction)) !== undefined;
}
