import type { Flag } from '../command-line/flag.ts';
import { formatFlag } from '../command-line/output.ts';

/** The flags of all commands of `etcdctl`. */
export const globalFlags: readonly Flag[] = [
  { name: 'endpoints', kind: 'strings', default: '127.0.0.1:2379', meaning: 'the client addresses of the members' },
  { name: 'debug', kind: 'bool', meaning: 'shows the settings and the calls on stderr' },
  formatFlag,
  { name: 'hex', kind: 'bool', meaning: 'prints keys, values and ids in hexadecimal form' },
  { name: 'dial-timeout', kind: 'duration', default: '2s', meaning: 'how long an attempt to connect may take' },
  { name: 'command-timeout', kind: 'duration', default: '5s', meaning: 'how long a short command may take' },
  {
    name: 'keepalive-time',
    kind: 'duration',
    default: '2s',
    meaning: 'the time after which an idle connection is checked',
  },
  {
    name: 'keepalive-timeout',
    kind: 'duration',
    default: '6s',
    meaning: 'how long "snapshot save" waits for the response to a keepalive check',
  },
  { name: 'max-request-bytes', kind: 'int', meaning: 'the largest request to send; 0 means 2 MiB' },
  { name: 'max-recv-bytes', kind: 'int', meaning: 'the largest response to accept; 0 means 2 GiB' },
  {
    name: 'insecure-transport',
    kind: 'bool',
    default: 'true',
    meaning: 'connects without TLS, unless an endpoint begins with https or a certificate is given',
  },
  {
    name: 'insecure-discovery',
    kind: 'bool',
    default: 'true',
    meaning: 'also accepts endpoints from SRV records that do not use TLS',
  },
  { name: 'insecure-skip-tls-verify', kind: 'bool', meaning: 'accepts any certificate of the servers, for tests' },
  { name: 'cert', kind: 'string', meaning: 'the file with the certificate of this client' },
  { name: 'key', kind: 'string', meaning: 'the file with the key of this client' },
  {
    name: 'cacert',
    kind: 'string',
    meaning: 'the file with the CA certificates that verify the servers',
  },
  { name: 'auth-jwt-token', kind: 'string', meaning: 'a token, used instead of a user and a password' },
  {
    name: 'user',
    kind: 'string',
    meaning: 'name[:password] of the user; if the password is missing, the program asks for it',
  },
  {
    name: 'password',
    kind: 'string',
    meaning: 'the password of the user; other users of the machine can see it in the process list',
  },
  { name: 'password-file', kind: 'string', meaning: 'the file with the password of the user' },
  { name: 'discovery-srv', short: 'd', kind: 'string', meaning: 'the domain whose SRV records name the endpoints' },
  { name: 'discovery-srv-name', kind: 'string', meaning: 'the suffix of the service in the SRV records' },
];
