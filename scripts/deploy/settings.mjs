// Reads the settings of the files in `deploy`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';

export const deploy = fileURLToPath(new URL('../../deploy', import.meta.url));

export const manifestFiles = ['quorate.yaml', 'backup.yaml', 'continuous-backup.yaml'];

/** @param {any} workload is a StatefulSet, a Deployment or a CronJob */
export const podTemplateOf = ({ spec }) => (spec.jobTemplate?.spec ?? spec).template;

/** @param {string} name @returns {any[]} */
export const manifests = (name) =>
  parseAllDocuments(readFileSync(join(deploy, 'kubernetes', name), 'utf8')).map((document) => document.toJS());

/**
 * Returns the environment of a container, with the names of its pod, as Kubernetes expands it.
 * @param {{ env: { name: string, value?: string }[] }} container
 * @param {string} pod
 */
export function environmentOf(container, pod) {
  /** @type {Record<string, string>} */
  const environment = {};
  const expand = (/** @type {string} */ text) => text.replace(/\$\((\w+)\)/g, (_, name) => environment[name] ?? '');
  for (const { name, value } of container.env) environment[name] = value === undefined ? pod : expand(value);
  return { environment, expand };
}

/** Reads what the last stage of the Dockerfile sets for its containers. */
export function imageSettings() {
  const [, text = ''] = readFileSync(join(deploy, 'Dockerfile'), 'utf8').split(/\nFROM (?=\S+\n)/);
  const values = (/** @type {string} */ instruction) =>
    [...text.matchAll(new RegExp(`^(?:HEALTHCHECK .*)?${instruction} (.*)$`, 'gm'))].map(([, value = '']) => value);
  return {
    environment: Object.fromEntries(values('ENV').map((value) => value.split(/=(.*)/s).slice(0, 2))),
    commands: /for name in ([^;]+);/.exec(text)?.[1]?.split(' ') ?? [],
    user: values('USER')[0] ?? '',
    healthCheck: JSON.parse(values('CMD')[0] ?? ''),
  };
}
