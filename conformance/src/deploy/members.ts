// Runs members with the settings of a deployment. Each host has a loopback address, so the ports can stay as they are.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { waitUntil } from '@quorate/harness';
import { type DeploySite, responds, withOnly } from './deploy-site.ts';
import { packagedCommand } from './packaged-command.ts';
import { type Environment, expandContainer, firstOf, podOf, portOf } from './settings.ts';

const addressOf = (index: number) => `127.0.77.${index + 1}`;
const whenReady = (url: string) => waitUntil(url, 60_000, () => responds(url), 50);

/** Returns the words before a command that sees the hosts of the site, and its certificates instead of `/tls`. */
function enter(environment: Environment, address = addressOf(0)): [string, ...string[]] {
  const local = withOnly(environment).map((word) =>
    word.replace('=/tls/', '=').replace(/0\.0\.0\.0|127\.0\.0\.1/, address),
  );
  return ['unshare', '--mount', 'sh', '-ec', 'mount --bind hosts /etc/hosts; exec "$@"', 'sh', ...local];
}

/** Starts a member on each host, and waits until the readiness probes and a client find all of them healthy. */
async function startMembers(site: DeploySite, members: [host: string, Environment][], client: Environment) {
  const hosts = members.map(([host], index) => `${addressOf(index)} ${host} ${host}.default.svc\n`);
  // The service `quorate` leads to any member.
  writeFileSync(site.path('hosts'), `127.0.0.1 localhost\n${hosts.join('')}${addressOf(0)} quorate\n`);
  for (const [index, [host, environment]] of members.entries())
    site.spawn(host, ...enter({ ...environment, ETCD_DATA_DIR: site.path(host) }, addressOf(index)), packagedCommand);
  await Promise.all(members.map((_, index) => whenReady(`http://${addressOf(index)}:2381/readyz`)));
  await site.run(...enter({ ...client, ETCDCTL_API: '3' }), 'etcdctl', 'endpoint', 'health', '--cluster');
}

/** Stops the members with SIGTERM, as each platform does. */
async function stopMembers({ children }: DeploySite): Promise<void> {
  for (const child of children.keys()) child.signal('SIGTERM');
  await waitUntil('the members to stop', 60_000, () => [...children.keys()].every(({ exit }) => exit !== undefined));
}

export async function checkKubernetes(site: DeploySite): Promise<void> {
  await site.makeCertificates();
  const { metadata, spec } = firstOf('StatefulSet');
  const members = Array.from({ length: spec.replicas }, (_, ordinal): [string, Environment] => {
    const pod = `${metadata.name}-${ordinal}`;
    return [`${pod}.${spec.serviceName}`, expandContainer(spec.template.spec.containers[0], pod, '').environment];
  });
  const job = expandContainer(podOf(firstOf('CronJob')).containers[0], 'quorate-backup-new', packagedCommand);
  await startMembers(site, members, job.environment);
  await checkSnapshotJob(site, job.environment, job.command);
  await checkContinuousBackup(site);
  await stopMembers(site);
}

async function checkSnapshotJob(site: DeploySite, environment: Environment, command: string[]): Promise<void> {
  mkdirSync(site.path('snapshots'));
  symlinkSync(packagedCommand, site.path('etcdctl'));
  const words = command.map((word) => word.replaceAll('/backup/', 'snapshots/'));
  const files = () => readdirSync(site.path('snapshots')).filter((name) => name.endsWith('.db'));
  const save = async () => {
    const earlier = files();
    await site.run(...enter({ ...environment, PATH: `${site.directory}:${process.env.PATH}` }), ...words);
    return files().find((name) => !earlier.includes(name)) ?? assert.fail('the job has saved no snapshot');
  };
  const [old, kept] = [await save(), await save()];
  writeFileSync(site.path('snapshots', 'other.db'), '');
  for (const [name, days] of Object.entries({ [old]: 8, [kept]: 6, 'other.db': 8 })) {
    const seconds = Date.now() / 1000 - days * 86_400;
    utimesSync(site.path('snapshots', name), seconds, seconds);
  }
  const saved = await save();
  assert.deepEqual(files().sort(), ['other.db', kept, saved].sort());
}

async function checkContinuousBackup(site: DeploySite): Promise<void> {
  const [container] = podOf(firstOf('Deployment')).containers;
  const { environment, command } = expandContainer(container, 'pod', packagedCommand);
  const words = command.map((word) => word.replace('=/backup', '=backup').replace('=:', `=${addressOf(0)}:`));
  const job = site.spawn('backup', ...enter(environment), ...words);
  const { port, path } = container.readinessProbe?.httpGet ?? assert.fail('the job has no readiness probe');
  await whenReady(`http://${addressOf(0)}:${portOf(container, port)}${path}`);
  job.signal('SIGTERM');
  assert.equal(await job.exited, 0);
  await site.run(packagedCommand, 'backup', 'verify', '--from=backup');
}
