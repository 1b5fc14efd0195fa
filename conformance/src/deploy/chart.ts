// Checks the Helm chart without a cluster. The suite `kubernetes` installs it.
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir, run } from '@quorate/harness';
import { parse } from 'yaml';
import type { DeploySite } from './deploy-site.ts';
import {
  allOf,
  chartFolder,
  expandContainer,
  firstOf,
  parseManifest,
  podOf,
  type Resources,
  readDeployFile,
} from './settings.ts';

const image = { repository: 'quorate' };
const withSecret = { image, tls: { secretName: 'tls' } };
const rootPassword = { secretName: 'root' };
const enabled = { enabled: true };
const requestedAt = '2026-12-26T14:03:19Z';
const text = `a: "b" 'c' $(ETCD_NAME) $$ {{ d }} #e\n- f`;

/** These values turn on all objects and all optional fields, for a release whose name is `etcd-quorate`. */
export const allValues = {
  image: { repository: 'registry.example:5000/quorate', tag: '1.0', pullPolicy: 'Always', pullSecrets: ['123'] },
  replicas: 5,
  storage: { className: 'fast' },
  env: { ETCD_QUOTA_BACKEND_BYTES: 8589934592, ETCD_INITIAL_CLUSTER_TOKEN: text, ETCD_SHUTDOWN_DELAY: '1s' },
  extraVolumes: [{ name: 'jwt', secret: { secretName: 'jwt' } }],
  extraVolumeMounts: [{ name: 'jwt', mountPath: '/jwt' }],
  tls: { certManager: { ...enabled, issuerRef: { kind: 'ClusterIssuer', name: 'ca' }, dnsNames: ['*.kv.example'] } },
  networkPolicy: { clients: [{ ipBlock: { cidr: '10.0.0.0/8' } }], metrics: [{ namespaceSelector: {} }] },
  joinToken: { secretName: 'join' },
  auth: {
    ...enabled,
    rootPassword,
    users: [{ name: text, password: { secretName: 'app' }, roles: ['app'] }, { name: 'web' }],
    roles: [{ name: 'app', permissions: [{ type: 'read', prefix: text }] }],
  },
  backup: {
    ...enabled,
    to: 's3://backups/$(HOME) #1?sse=AES256',
    retention: '30d',
    recipients: ['age1abc'],
    env: { AWS_REGION: 'eu-west-1' },
    podLabels: { team: 'backup' },
    podAnnotations: { note: text },
    envSecretName: 's3',
    serviceAccountName: 'backup',
  },
  snapshots: enabled,
  monitoring: {
    labels: { release: 'prometheus' },
    serviceMonitor: enabled,
    prometheusRule: enabled,
    dashboard: enabled,
  },
  clusterDomain: 'corp.example',
  ipFamilyPolicy: 'PreferDualStack',
  jobs: { labels: { job: 'a' }, annotations: { job: text }, podLabels: { pod: 'b' }, podAnnotations: { pod: text } },
  recovery: { requestedAt, from: 'backup', moment: 2_000_000_001, timeline: 'one', identitySecretName: 'identity' },
  podLabels: { team: 'storage' },
  podAnnotations: { note: text },
  priorityClassName: 'high',
  topologySpreadConstraints: [{ maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'ScheduleAnyway' }],
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'storage', operator: 'Exists' }],
  podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
};
export const valuesWithoutTls = { image, replicas: 1, tls: { enabled: false }, joinToken: { secretName: 'join' } };

const withUsers = (auth: object) => ({ auth: { ...enabled, rootPassword, ...auth } });
const refusals: [object, RegExp][] = [
  [{ image: {} }, /Set image.repository/],
  [{ tls: {} }, /The members need a certificate/],
  [{ replicas: 2 }, /replicas cannot be 2/],
  [{ replicas: 0 }, /replicas.*(minimum|greater)/],
  [{ replicaCount: 5 }, /replicaCount/],
  [{ fullnameOverride: '1st' }, /must begin with a letter/],
  [{ resources: { limits: { memory: '512m' } } }, /at least 128Mi/],
  [{ resources: { limits: { memory: '128M' } } }, /at least 128Mi/],
  [{ resources: { limits: { memory: '0.25Gi' } } }, /lower resources.requests.memory/],
  [{ tls: { enabled: false } }, /need a token to join/],
  [{ tls: { enabled: false, secretName: 'tls' } }, /tls.enabled is false/],
  [{ tls: { secretName: 'tls', certManager: enabled } }, /the chart names the secrets/],
  [{ tls: { secretName: 'tls', certManager: { issuerRef: { name: 'ca' } } } }, /need tls.certManager.enabled/],
  [{ auth: enabled }, /needs auth.rootPassword.secretName/],
  [{ auth: { users: [{ name: 'app' }] } }, /need auth.enabled/],
  [withUsers({ rootPassword: 'secret' }), /rootPassword.*object/],
  [withUsers({ users: [{ name: 'root' }] }), /the user "root" is built in/],
  [withUsers({ roles: [{ name: 'app' }, { name: 'app' }] }), /the role "app" .* listed twice/],
  [withUsers({ users: [{ name: 'app', roles: ['typo'] }] }), /auth.roles does not list/],
  [{ ...valuesWithoutTls, ...withUsers({ users: [{ name: 'app' }] }) }, /needs a password/],
  [{ env: { ETCD_FORCE_NEW_CLUSTER: true } }, /conflicts with the settings/],
  [{ backup: { env: { AWS_SECRET_ACCESS_KEY: 'secret' } } }, /would be readable/],
  [{ backup: { to: '/backup' } }, /backup.to.*pattern/],
  [{ networkPolicy: { clients: [{ matchLabels: {} }] } }, /matchLabels/],
  [{ podLabels: { app: 'other' } }, /cannot have the label app/],
  [{ recovery: { from: 'members' } }, /needs the present time/],
  [{ recovery: { requestedAt, from: 'backup' } }, /needs recovery.moment/],
  [{ recovery: { requestedAt, from: 'backup', moment: 2, withoutBackup: true } }, /contradicts/],
  [{ recovery: { requestedAt, from: 'backup', moment: '10m ago' } }, /moment.*pattern/],
];

/** Writes the values to a file, and returns the flag for it. */
export function valuesFlag(site: DeploySite, values: object): string {
  writeFileSync(site.path('values.json'), JSON.stringify(values));
  return `--values=${site.path('values.json')}`;
}

export const templateWords = (chart = chartFolder) => ['template', 'etcd', chart, '--kube-version=1.34.0'];
export const render = async (site: DeploySite, chart?: string, values: object = allValues) =>
  parseManifest(await site.run('helm', ...templateWords(chart), valuesFlag(site, values)));

export const checkManifestsAreCurrent = (site: DeploySite) =>
  site.run(process.execPath, join(repositoryDir, 'scripts', 'manifests.ts'), '--check');

export async function checkChartOutput(site: DeploySite): Promise<void> {
  for (const values of [withSecret, valuesWithoutTls, allValues])
    await site.run('helm', 'lint', '--strict', '--kube-version=1.34.0', chartFolder, valuesFlag(site, values));
  const resources = await render(site);
  const expand = (kind: 'StatefulSet' | 'Deployment') =>
    expandContainer(podOf(firstOf(kind, resources)).containers[0], 'pod', 'quorate');
  const { ETCD_INITIAL_CLUSTER_TOKEN, ETCD_QUOTA_BACKEND_BYTES } = expand('StatefulSet').environment;
  assert.deepEqual([ETCD_INITIAL_CLUSTER_TOKEN, ETCD_QUOTA_BACKEND_BYTES], [text, '8589934592']);
  assert.equal(expand('Deployment').command[3], `--to=${allValues.backup.to}`);
  const settings = expand('StatefulSet').environment;
  assert.equal(settings.ETCD_ADVERTISE_CLIENT_URLS, 'https://pod.etcd-quorate-members.default.svc.corp.example:2379');
  assert.equal(settings.ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION, 'true');
  assert.equal(settings.ETCD_INITIAL_ROOT_PASSWORD_FILE, '/root-password/password');
  checkJobs(resources);
  // With --reuse-values, a release of an earlier chart lacks these values.
  const earlier = await render(site, chartFolder, { ...allValues, recovery: null, jobs: null, ipFamilyPolicy: null });
  const [without, withRequest] = [firstOf('StatefulSet', earlier), firstOf('StatefulSet', resources)];
  assert.deepEqual(without.spec, withRequest.spec, 'a pod knows of the recovery');
  // Argo CD compares only the objects that are no hooks.
  assert.deepEqual(without.metadata.annotations, { 'quorate-recovery-request': '{}' });
  assert.deepEqual(withRequest.metadata.annotations, {
    'quorate-recovery-request': JSON.stringify({ from: 'backup', moment: '2000000001', requestedAt, timeline: 'one' }),
  });
}

function checkJobs(resources: Resources): void {
  const jobs = [...allOf('Job', resources), firstOf('CronJob', resources).spec.jobTemplate];
  assert.equal(jobs.length, 4);
  for (const { metadata, spec } of jobs) {
    assert.deepEqual([metadata.labels, metadata.annotations?.job], [allValues.jobs.labels, text]);
    const labels = { ...allValues.jobs.podLabels, 'quorate-job': 'etcd-quorate' };
    assert.deepEqual(spec.template.metadata, { labels, annotations: { pod: text } });
  }
  const recovery = jobs.find(({ metadata }) => metadata.name === 'etcd-quorate-recover');
  assert.equal(recovery?.metadata.annotations?.['helm.sh/hook'], 'pre-upgrade');
}

export async function checkRefusedValues(site: DeploySite): Promise<void> {
  for (const [values, message] of refusals) {
    const { exit, stderr } = await run('helm', [...templateWords(), valuesFlag(site, { ...withSecret, ...values })]);
    assert.equal(exit, 1, `the chart accepts ${JSON.stringify(values)}`);
    assert.match(stderr, message);
  }
}

export async function checkChartPackage(site: DeploySite): Promise<void> {
  await site.run('helm', 'package', chartFolder, '--destination=packed');
  const resources = await render(site, site.path('packed', ...readdirSync(site.path('packed'))));
  assert.deepEqual(resources, await render(site));
  assert.deepEqual(firstOf('PrometheusRule', resources).spec, parse(readDeployFile('monitoring/alerts.yml')));
  const files = Object.assign({}, ...resources.map((resource) => ('data' in resource ? resource.data : {})));
  assert.equal(files['quorate.json'], readDeployFile('monitoring/dashboard.json'));
  for (const name of readdirSync(join(chartFolder, 'job')))
    assert.equal(files[name], readDeployFile(`helm/quorate/job/${name}`));
}
