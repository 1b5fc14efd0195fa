// Adapts the start of a member to the container image, whose user and data directory differ from those of etcd's image.
import { accessSync, constants, readdirSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { attempt } from '@quorate/base';
import type { ProgramLogger } from '@quorate/telemetry/node';
import { shellWord } from '@quorate/text-formats';
import { type MemberConfig, makeConfig, parseArguments } from 'quorate/config';

type Logger = Pick<ProgramLogger, 'warn' | 'error' | 'fatal'>;

const imageDataDir = '/var/lib/quorate';
/** etcd's images and its manual use these folders, or NAME.etcd in the working directory. */
const etcdFolders = ['/var/lib/etcd', '/var/etcd', '/etcd-data', '/bitnami/etcd/data'];
/** deploy/health-check.sh finds the port by this address. A fixed port could collide in the network of the host. */
const healthUrl = 'http://127.0.0.127:0';

/** Adds a listener for the health check if a configuration file or a flag has replaced the listener of the image. */
export function withHealthListener(config: MemberConfig): MemberConfig {
  const isChecked = /^http:\/\/(127\.0\.0\.1|0\.0\.0\.0|\[::\]):2381$/;
  if (config.listenMetricsUrls.some(({ href }) => isChecked.test(href))) return config;
  const added = makeConfig(parseArguments([`--listen-metrics-urls=${healthUrl}`]), {}).listenMetricsUrls;
  return { ...config, listenMetricsUrls: [...config.listenMetricsUrls, ...added] };
}

/**
 * Logs what is wrong with the volumes. Returns false if the member would start empty beside the data of etcd.
 * @param root stands for the root folder in tests
 */
export function checkVolumes(logger: Logger, config: MemberConfig, root = '/'): boolean {
  const { dataDir, walDir } = config;
  const isChosen = isAbsolute(dataDir) && dataDir !== join(root, imageDataDir);
  for (const found of isChosen ? [] : etcdPlaces(root).filter((place) => place !== resolve(dataDir))) {
    const fields = { 'data-dir': dataDir, found, advice: `To use it, set data-dir or ETCD_DATA_DIR to ${found}.` };
    if (mayHaveMember(found) && !mayHaveMember(dataDir)) {
      adviseOnOwner(logger, found);
      const advice = `${fields.advice} To start empty, set it to ${imageDataDir}/data.`;
      logger.fatal('refused to start empty beside a data directory of etcd', { ...fields, advice });
      return false;
    }
    if (mayHaveMember(found) || isMounted(found)) logger.warn('the member does not use a volume of etcd', fields);
  }
  for (const folder of [dataDir, walDir]) if (folder) adviseOnOwner(logger, resolve(folder));
  adviseOnKeys(logger, config);
  return true;
}

function etcdPlaces(root: string): string[] {
  const folders = etcdFolders.map((folder) => join(root, folder));
  const named = [...new Set([root, join(root, process.cwd()), ...folders])].flatMap((folder) =>
    (attempt(() => readdirSync(folder)) ?? [])
      .filter((name) => name.endsWith('.etcd'))
      .map((name) => join(folder, name)),
  );
  return [...named, ...folders];
}

const isMounted = (folder: string): boolean =>
  attempt(() => statSync(folder).dev !== statSync(dirname(folder)).dev) === true;

function accessError(path: string, mode?: number): string | undefined {
  try {
    accessSync(path, mode);
    return undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  }
}

/** etcd's image runs as root, and hides the content of its directory from other users. */
const mayHaveMember = (folder: string): boolean => [undefined, 'EACCES'].includes(accessError(join(folder, 'member')));

/** Tells whether this user may not write a path, or may not create it. */
function isDenied(path: string): boolean {
  const code = accessError(path, constants.W_OK);
  return code === 'ENOENT' && dirname(path) !== path ? isDenied(dirname(path)) : code === 'EACCES';
}

/** The kubelet does not change the owner of a hostPath. */
const kubernetesAdvice = (): string =>
  `In Kubernetes, set fsGroup to ${process.getgid?.()}. For a hostPath, as under kubeadm, set runAsUser to 0 instead.`;

function adviseOnKeys(logger: Logger, { clientTls, peerTls }: MemberConfig): void {
  const files = new Set([clientTls, peerTls].flatMap(({ keyFile, clientKeyFile }) => [keyFile, clientKeyFile]));
  const denied = [...files].filter((file) => accessError(file, constants.R_OK) === 'EACCES');
  if (denied.length === 0) return;
  const user = process.getuid?.();
  const advice = `Let the user ${user} read the files, or run the container as root like etcd. ${kubernetesAdvice()}`;
  logger.error('the user of the container cannot read the keys', { files: denied.join(), user, advice });
}

function adviseOnOwner(logger: Logger, folder: string): void {
  if (!['member/wal', 'member/snap/db'].some((name) => isDenied(join(folder, name)))) return;
  const [user, group] = [process.getuid?.(), process.getgid?.()];
  const advice =
    accessError(folder) === 'ENOENT'
      ? `Mount a volume at ${folder}, or give its parent to the user ${user}.`
      : `Run \`docker run --rm --user 0 --volumes-from CONTAINER --entrypoint chown IMAGE -R ${user}:${group} ${shellWord(folder)}\`, or run the container as root like etcd. ${kubernetesAdvice()}`;
  logger.error('the user of the container cannot write the directory', { dir: folder, user, advice });
}
