import { posix } from 'node:path';
import { shellWord } from '@quorate/text-formats';
import { stringify } from 'yaml';
import { type ClusterRecord, type Member, membersOf, type Port, pairName } from './cluster-record.ts';
import { listenUrlOf, urlOf } from './member-address.ts';

export const configFileName = 'quorate.yaml';
export const caFileNames: Readonly<Record<Port, string>> = { client: 'ca.crt', peer: 'peer-ca.crt' };

/** etcd reads YAML 1.1, in which a name such as `no` needs quotes. */
export const yamlOptions = { version: '1.1', lineWidth: 0 } as const;

export const configDirOf = ({ configDir }: ClusterRecord, { name }: Member): string =>
  configDir.replaceAll('{name}', name);

const peerUrlOf = (member: Member): string => urlOf(member, 'peer', member.usesHttp ? 'http' : 'https');

/** Returns the settings of a member that have URLs. */
export function urlSettings(record: ClusterRecord, member: Member): Record<string, string> {
  const schemes = member.usesHttp ? ['http', 'https'] : ['https'];
  return {
    'listen-client-urls': schemes.map((scheme) => listenUrlOf(member, 'client', scheme)).join(','),
    'advertise-client-urls': urlOf(member, 'client', schemes[0]),
    'listen-peer-urls': listenUrlOf(member, 'peer', schemes[0]),
    'initial-advertise-peer-urls': peerUrlOf(member),
    'initial-cluster': membersOf(record)
      .map((each) => `${each.name}=${peerUrlOf(each)}`)
      .join(','),
  };
}

/** Returns the configuration file of a member. etcd ignores the keys that only Quorate has. */
export function configFile(record: ClusterRecord, member: Member): string {
  const path = (name: string) => posix.join(configDirOf(record, member), name);
  const security = (port: Port) => ({
    'cert-file': path(`${pairName(member, port)}.crt`),
    'key-file': path(`${pairName(member, port)}.key`),
    'trusted-ca-file': path(caFileNames[port]),
    'client-cert-auth': true,
  });
  const settings = {
    name: member.name,
    'data-dir': record.dataDir.replaceAll('{name}', member.name),
    ...urlSettings(record, member),
    'initial-cluster-state': member.joins ? 'existing' : 'new',
    ...(record.hasInitialAuth && { 'initial-auth': true }),
    autopilot: true,
    'join-token-file': path('join-token'),
    'shutdown-delay': '5s',
    'client-transport-security': security('client'),
    'peer-transport-security': security('peer'),
    ClientTLSInfo: { CRLFile: path('client.crl') },
    PeerTLSInfo: { CRLFile: path('peer.crl') },
  };
  const advice = member.joins ? '' : '# Once the cluster runs, set initial-cluster-state to existing.\n';
  return `# For Quorate and etcd. "quorate cert" keeps your changes.\n${advice}${stringify(settings, yamlOptions)}`;
}

/** Returns the variables for the systemd unit. The unit's own settings would cause a warning beside the file. */
export function unitEnvironment(record: ClusterRecord, member: Member): string {
  const file = posix.join(configDirOf(record, member), configFileName);
  const cleared = ['NAME', 'DATA_DIR', 'AUTOPILOT', 'SHUTDOWN_DELAY'].map((name) => `ETCD_${name}=\n`);
  return `# quorate.service reads this file.\nETCD_CONFIG_FILE=${shellWord(file)}\n${cleared.join('')}`;
}

/** Returns the shell script that sets the variables of `ctl`. @param path is where the script is written */
export function ctlEnvironment(record: ClusterRecord, path: string): string {
  const endpoints = membersOf(record).map((member) => urlOf(member, 'client'));
  return `# Load this file with ". FOLDER/ctl.env", for quorate ctl, quorate backup and etcdctl.
# bash and zsh find the folder wherever it is. Other shells need its path in the second command.
quorate_file=\${BASH_SOURCE:-\${ZSH_VERSION:+$0}}
[ -n "$quorate_file" ] || quorate_file=${shellWord(path)}
quorate_folder=$(CDPATH= cd -- "$(dirname -- "$quorate_file")" >/dev/null && pwd)
export ETCDCTL_ENDPOINTS=${shellWord(endpoints.join(','))}
export ETCDCTL_CACERT="$quorate_folder/${caFileNames.client}"
export ETCDCTL_CERT="$quorate_folder/client.crt"
export ETCDCTL_KEY="$quorate_folder/client.key"
unset quorate_file quorate_folder
`;
}
