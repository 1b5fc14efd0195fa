import {
  type Command,
  type CommandTree,
  exactArguments,
  lazyModule,
  maximumArguments,
  type Program,
} from '../command-line/command.ts';
import { flag } from '../command-line/flag.ts';
import { helpCommand } from '../command-line/help-command.ts';
import { runCommand } from '../command-line/run-command.ts';
import { ports } from './cluster-record.ts';
import { memberSyntax } from './member-address.ts';

const holders = lazyModule(() => import('./holders.ts'));
const replaceCa = lazyModule(() => import('./replace-ca.ts'));

const caValidityFlag = flag('ca-validity', 'string', 'how long a new CA is valid', { default: '3650d' });
const authorityFlags = [
  caValidityFlag,
  ...ports.flatMap((port) => [
    flag(`${port}-ca-cert`, 'string', `the certificate of your own CA for ${port}s, instead of a new CA`),
    flag(`${port}-ca-key`, 'string', `the key of --${port}-ca-cert; it is not copied, so keep it at this path`),
  ]),
];
const timeoutFlag = flag('timeout', 'string', 'how long a member may take to respond', { default: '10s' });
const stepFlags = [
  flag('force', 'bool', 'continues although a member is unreachable or lacks the files of its folder'),
  timeoutFlag,
];

const root: Command = {
  name: 'cert',
  summary: 'Creates, renews and checks the certificates and the settings of a secure Quorate or etcd cluster.',
  sharedFlags: [
    flag('dir', 'string', 'the folder with the CAs, the members and the users', { default: 'cluster' }),
    flag('offline', 'bool', 'does not compare the folder with the running members'),
    flag('overwrite', 'bool', 'continues although the folder is incomplete, or older than the files of the members'),
  ],
  commands: [
    {
      name: 'create',
      usage: `${memberSyntax} ...`,
      suggestFor: ['init', 'new', 'generate'],
      summary: 'Creates two CAs, a folder for each member, and a folder for the user root',
      description: `Creates two CAs, a folder for each member, and a folder for the user root.

The URLs of a member have its first host. Further hosts, such as a load balancer, are only in its certificates.
The client port is 2379 by default, and the peer port is the next port. A member with a DNS name listens on IPv4, or
also on IPv6 if one of its hosts is an IPv6 address.`,
      examples: `  quorate cert create m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3
  quorate cert create m1=m1.example,etcd.example 'm2=[fd00::2]:12379' m3=fd00::3`,
      flags: [
        flag('config-dir', 'string', "the path of a member's folder on its machine; {name} stands for the member", {
          default: '/etc/quorate',
        }),
        flag('data-dir', 'string', 'the data directory of a member; {name} stands for the member', {
          default: '/var/lib/quorate',
        }),
        flag('validity', 'string', 'how long the certificates of members and users are valid', { default: '365d' }),
        flag('initial-auth', 'bool', 'a new cluster has the user root and authentication before it serves a client', {
          default: 'true',
        }),
        flag('from-http', 'bool', 'the members run already without TLS, and keep http until "to-https"'),
        ...authorityFlags,
      ],
      argumentProblem: (args) => (args.length > 0 ? undefined : 'requires at least one member, such as m1=10.0.0.1'),
      run: lazyModule(() => import('./create.ts'))('create'),
    },
    {
      name: 'add-member',
      usage: memberSyntax,
      summary: 'Creates the folder of a member that joins the cluster, or changes the further hosts of a member',
      argumentProblem: exactArguments(1),
      run: holders('addMember'),
    },
    {
      name: 'add-user',
      usage: '<name>',
      summary: 'Creates a folder with a client certificate for a user',
      description: `Creates a folder with a client certificate for a user.

Except for the user root and for --role=root, the command writes the certificate only if the running cluster has
authentication on, and gives the user no more rights than --prefix, --read-only and --role say.`,
      flags: [
        flag('anonymous', 'bool', 'the certificate identifies no user, as the gRPC proxy and the JSON gateway require'),
        flag(
          'prefix',
          'string',
          'also creates the user in the cluster, with a role of its name for the keys of this prefix',
        ),
        flag('read-only', 'bool', 'the role may only read the keys of --prefix'),
        flag('role', 'string', 'also creates the user in the cluster, with this existing role'),
        flag('timeout', 'string', 'how long the command waits for the cluster', { default: '60s' }),
      ],
      argumentProblem: exactArguments(1),
      run: lazyModule(() => import('./add-user.ts'))('addUser'),
    },
    {
      name: 'renew',
      usage: '[name]...',
      summary: 'Renews the certificates in the last third of their lifetime, and those of the named members and users',
      flags: [flag('all', 'bool', 'renews all certificates'), timeoutFlag],
      run: lazyModule(() => import('./renew.ts'))('renew'),
    },
    {
      name: 'revoke',
      usage: '<name>',
      summary: 'Revokes all certificates of a member or a user; adding the name again creates new keys',
      argumentProblem: exactArguments(1),
      run: holders('revoke'),
    },
    {
      name: 'replace-token',
      summary: 'Gives all members a new join token',
      argumentProblem: exactArguments(0),
      run: lazyModule(() => import('./replace-token.ts'))('replaceToken'),
    },
    {
      name: 'replace-ca',
      suggestFor: ['rotate', 'rotate-ca'],
      summary: 'Replaces the CAs in three steps without an outage',
      commands: [
        {
          name: 'start',
          summary: 'Step 1: adds new CAs to the trusted CAs',
          flags: [
            flag('only', 'string', 'replaces only the CA of this port (client, peer)', { choices: ports }),
            flag('generate', 'bool', 'allows a new CA in the place of your own CA'),
            ...authorityFlags,
          ],
          argumentProblem: maximumArguments(0),
          run: replaceCa('start'),
        },
        {
          name: 'switch',
          summary: 'Step 2: signs all certificates with the new CAs, if all members trust these',
          flags: stepFlags,
          argumentProblem: maximumArguments(0),
          run: replaceCa('switchOver'),
        },
        {
          name: 'finish',
          summary: 'Step 3: removes the old CAs, if all members use their new certificates',
          flags: stepFlags,
          argumentProblem: maximumArguments(0),
          run: replaceCa('finish'),
        },
      ],
    },
    {
      name: 'to-https',
      usage: '<member>',
      summary: 'Gives a member from "create --from-http" an https peer URL, and removes http from its settings',
      flags: stepFlags,
      argumentProblem: exactArguments(1),
      run: lazyModule(() => import('./to-https.ts'))('toHttps'),
    },
    {
      name: 'check',
      usage: '[file]...',
      suggestFor: ['list', 'status', 'verify'],
      summary: 'Checks the folders and the running members, or any certificate files; exits with 1 on a problem',
      flags: [timeoutFlag],
      run: lazyModule(() => import('./check.ts'))('check'),
    },
    {
      name: 'sign',
      usage: '<name> [host]...',
      summary: 'Writes NAME.crt and NAME.key into a plain folder with ca.crt and ca.key, for a secret of Kubernetes',
      description: `Writes NAME.crt and NAME.key into a plain folder with ca.crt and ca.key, for a secret of Kubernetes.

It creates the CA if both of its files are missing, and keeps an existing NAME.key. A certificate without hosts is valid
only for a client.`,
      examples: '  quorate cert sign --dir=certificates app',
      flags: [
        flag('common-name', 'string', 'the user that the certificate identifies, instead of the name'),
        flag('validity', 'string', 'how long the certificate is valid', { default: '365d' }),
        caValidityFlag,
      ],
      argumentProblem: (args) => (args.length > 0 ? undefined : 'requires a name'),
      run: lazyModule(() => import('./sign.ts'))('signCertificate'),
    },
    helpCommand(),
  ],
};

export const tree: CommandTree = {
  program: 'quorate cert',
  root,
  help: { hidesRootFlags: false, repeatsErrors: true },
};

/** Runs `quorate cert` with these arguments. @returns the exit code */
export function runCert(args: readonly string[], program: Program): Promise<number> {
  return runCommand(tree, args, program);
}
