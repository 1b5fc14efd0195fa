// Reads the files in the folder `deploy`. The types have only the fields that the suites use.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir } from '@quorate/harness';
import { parseAllDocuments } from 'yaml';

export type Environment = Record<string, string>;
export type Probe = {
  httpGet: { path: string; port: string | number };
  periodSeconds?: number;
  failureThreshold?: number;
};
export type VolumeMount = { name: string; mountPath: string; readOnly?: boolean };

export interface Container extends Partial<Record<`${'startup' | 'readiness' | 'liveness'}Probe`, Probe>> {
  name: string;
  image: string;
  command?: string[];
  args?: string[];
  env?: { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  ports: { name: string; containerPort: number }[];
  volumeMounts: VolumeMount[];
  securityContext?: Record<string, unknown>;
}

export interface Volume {
  name: string;
  secret?: { secretName: string; optional?: boolean; items?: { key: string; path: string }[] };
  configMap?: { name: string };
  persistentVolumeClaim?: { claimName: string };
}

export interface PodSpec {
  containers: [Container];
  initContainers?: Container[];
  volumes: Volume[];
  restartPolicy?: string;
  securityContext: Record<string, unknown>;
  terminationGracePeriodSeconds?: number;
}

export type LabelSelector = {
  matchLabels?: Environment;
  matchExpressions?: { key: string; operator: string; values: string[] }[];
};

type Metadata = { name: string; labels?: Environment; annotations?: Environment };
type Workload = { selector: object; template: { metadata: { labels: { app: string } }; spec: PodSpec } };

export interface Specs {
  StatefulSet: Workload & {
    replicas: number;
    serviceName: string;
    podManagementPolicy?: string;
    updateStrategy?: object;
    volumeClaimTemplates: { metadata: { name: string } }[];
  };
  Deployment: Workload;
  Job: Workload;
  CronJob: { jobTemplate: { metadata: Metadata; spec: Workload } };
  Service: { selector: Environment; ports: [{ port: number }]; clusterIP?: string; publishNotReadyAddresses?: boolean };
  NetworkPolicy: {
    podSelector: LabelSelector;
    ingress: {
      ports: { port: number }[];
      from?: { podSelector?: LabelSelector; namespaceSelector?: LabelSelector }[];
    }[];
  };
  PodDisruptionBudget: object;
  PersistentVolumeClaim: object;
  PrometheusRule: object;
}

type Kind = keyof Specs;
type Resource<K extends Kind> = { kind: K; metadata: Metadata; spec: Specs[K] };
export type Resources = Resource<Kind>[];

export const deployFile = (name: string) => join(repositoryDir, 'deploy', name);
export const readDeployFile = (name: string) => readFileSync(deployFile(name), 'utf8');
export const manifestFiles = ['quorate', 'network-policy', 'backup', 'continuous-backup'].map(
  (name) => `kubernetes/${name}.yaml`,
);

export const chartFolder = deployFile('helm/quorate');

export const parseManifest = (text: string): Resources =>
  parseAllDocuments(text).flatMap((document) => document.toJS() ?? []);
export const readManifest = (name: string) => parseManifest(readDeployFile(name));
export const allOf = <K extends Kind>(kind: K, resources = manifestFiles.flatMap(readManifest)) =>
  resources.filter((resource) => resource.kind === kind) as Resource<K>[];
export const firstOf = <K extends Kind>(kind: K, resources?: Resources) =>
  allOf(kind, resources)[0] ?? assert.fail(`the manifests have no ${kind}`);

export const podOf = ({ spec }: Resource<'StatefulSet' | 'Deployment' | 'CronJob'>) =>
  ('jobTemplate' in spec ? spec.jobTemplate.spec : spec).template.spec;

/** Returns a port of a container by its name or its number. */
export const portOf = ({ ports }: Container, port: string | number) =>
  ports.find(({ name }) => name === port)?.containerPort ?? port;

/** Returns the environment and the command of a container in a pod, as Kubernetes expands them. */
export function expandContainer({ env = [], command, args = [] }: Container, pod: string, entryPoint: string) {
  const environment: Environment = {};
  const expand = (text: string) =>
    text.replace(/\$\$|\$\((\w+)\)/g, (_, name) => (name === undefined ? '$' : (environment[name] ?? '')));
  for (const { name, value, valueFrom } of env)
    environment[name] = expand(value ?? (valueFrom?.fieldRef.fieldPath === 'metadata.namespace' ? 'default' : pod));
  return { environment, command: [...(command ?? [entryPoint]), ...args].map(expand) };
}

export function readDockerfile() {
  const text = readDeployFile('Dockerfile').replaceAll('\\\n', '');
  const [, image = ''] = text.split(/\nFROM (?=\S+\n)/);
  const values = (stage: string, instruction: string) =>
    [...stage.matchAll(new RegExp(`^${instruction} (.*)$`, 'gm'))].map(([, value = '']) => value);
  return {
    environment: Object.fromEntries(values(image, 'ENV').map((value) => value.split(/=(.*)/s))) as Environment,
    commands: /for name in ([^;]+);/.exec(image)?.[1]?.split(' ') ?? [],
    user: values(image, 'USER')[0] ?? '',
  };
}
