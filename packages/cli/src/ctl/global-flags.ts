import { type Flag, flag } from '../command-line/flag.ts';
import { formatFlag } from '../command-line/output.ts';

/** The flags of all commands of `etcdctl`. */
export const globalFlags: readonly Flag[] = [
  flag('endpoints', 'strings', 'the client addresses of the members', {
    default: '127.0.0.1:2379',
    suggestFor: ['host', 'port', 'url', 'server'],
  }),
  flag('debug', 'bool', 'shows the settings and the calls on stderr'),
  formatFlag,
  flag('hex', 'bool', 'prints keys, values and ids in hexadecimal form'),
  flag('dial-timeout', 'duration', 'how long an attempt to connect may take', { default: '2s' }),
  flag('command-timeout', 'duration', 'how long a short command may take', { default: '5s' }),
  flag('keepalive-time', 'duration', 'the time after which an idle connection is checked', { default: '2s' }),
  flag('keepalive-timeout', 'duration', 'how long "snapshot save" waits for the response to a keepalive check', {
    default: '6s',
  }),
  flag('max-request-bytes', 'int', 'the largest request to send; 0 means 2 MiB'),
  flag('max-recv-bytes', 'int', 'the largest response to accept; 0 means 2 GiB'),
  flag(
    'insecure-transport',
    'bool',
    'connects without TLS, unless an endpoint begins with https or a certificate is given',
    { default: 'true' },
  ),
  flag('insecure-discovery', 'bool', 'also accepts endpoints from SRV records that do not use TLS', {
    default: 'true',
  }),
  flag('insecure-skip-tls-verify', 'bool', 'accepts any certificate of the servers, for tests'),
  flag('cert', 'string', 'the file with the certificate of this client'),
  flag('key', 'string', 'the file with the key of this client'),
  flag('cacert', 'string', 'the file with the CA certificates that verify the servers'),
  flag('auth-jwt-token', 'string', 'a token, used instead of a user and a password'),
  flag('user', 'string', 'name[:password] of the user; if the password is missing, the program asks for it'),
  flag('password', 'string', 'the password of the user; other users of the machine can see it in the process list'),
  flag('password-file', 'string', 'the file with the password of the user'),
  flag('discovery-srv', 'string', 'the domain whose SRV records name the endpoints', { short: 'd' }),
  flag('discovery-srv-name', 'string', 'the suffix of the service in the SRV records'),
];
