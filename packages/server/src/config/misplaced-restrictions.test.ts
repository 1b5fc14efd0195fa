import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFromFile } from './config-file.ts';
import { addEnvironment, type Environment } from './environment.ts';
import { refuseReplacedRestrictions } from './ignored-settings.ts';
import { emptySettings, parseArguments } from './parse.ts';

const [client, peer] = ['client-transport-security', 'peer-transport-security'];

test('a configuration file is refused if a key that restricts access has the wrong name or place', () => {
  for (const [name, file, message] of [
    [
      'a client flag at the top level',
      { 'client-cert-auth': true },
      /^line 3: client-cert-auth would not .*: use client-cert-auth below client-tr/,
    ],
    [
      'a peer flag at the top level',
      { 'peer-trusted-ca-file': 'ca' },
      /use trusted-ca-file below peer-transport-security/,
    ],
    ['the flag of the CRL at the top level', { 'client-crl-file': 'crl' }, /use crlfile below clienttlsinfo/],
    ['a misspelled key at the top level', { 'host-whitelists': ['a'] }, /did you mean host-whitelist/],
    ['a path with a dot as one key', { [`${client}.client-cert-auth`]: true }, /has no such key/],
    ['a misspelled key in a section', { [client]: { 'clent-crt-auth': true } }, /did you mean client-cert-auth below/],
    ['the former key of the CA', { [peer]: { 'ca-file': 'ca' } }, /use trusted-ca-file below peer-transport-security/],
    ['the name of a flag in a section', { [peer]: { 'peer-client-cert-auth': true } }, /has no such key/],
    ['the field names of Go', { ClientTLSInfo: { ClientCertAuth: true } }, /ClientTLSInfo.ClientCertAuth would not/],
    ['a misspelled section', { 'client-transport-securty': { 'cert-file': 'c' } }, /securty would not/],
    ['an unknown section', { tls: { 'trusted-ca-file': 'ca' } }, /tls would not/],
    [
      'a section in two spellings',
      { ClientTLSInfo: { CRLFile: 'crl' }, clienttlsinfo: {} },
      /the key clienttlsinfo replaces it/,
    ],
  ] as const)
    assert.throws(() => settingsFromFile(file, { at: () => ({ line: 3 }) }), { code: 'config/usage', message }, name);
});

test('a configuration file may have unknown keys that restrict nothing', () => {
  for (const [name, file] of [
    [
      'misplaced keys with empty values',
      { 'client-cert-auth': false, 'trusted-ca-file': '', 'allowed-cn': [], 'client-crl-file': null },
    ],
    [
      'the former key of the CA beside the current key',
      { [peer]: { 'ca-file': 'ca', 'trusted-ca-file': 'ca', 'peer-client-cert-auth': false } },
    ],
    [
      'a misplaced key whose restriction the CA implies',
      { [peer]: { 'trusted-ca-file': 'ca', 'peer-client-cert-auth': true } },
    ],
    [
      'an extension and an unrelated section',
      { 'x-security': { 'client-cert-auth': true }, 'proxy-timeouts': { read: 1 } },
    ],
  ] as const)
    assert.doesNotThrow(() => settingsFromFile(file), name);
});

test('a flag or a variable that restricts access is refused beside a configuration file that lacks it', () => {
  const beside = (args: string[], environment: Environment, file: object = {}) =>
    refuseReplacedRestrictions(parseArguments(args), environment, settingsFromFile(file));
  const file = { [client]: { 'client-cert-auth': true, 'trusted-ca-file': 'ca' } };
  for (const [name, args, environment, message] of [
    [
      'a flag for the other port',
      ['--peer-client-cert-auth'],
      {},
      /^--peer-client-cert-auth would not .* set client-cert-auth below peer-tr/,
    ],
    ['a flag with another value', ['--trusted-ca-file=other'], {}, /^--trusted-ca-file would not/],
    ['a flag that the file lacks', ['--tls-min-version=TLS1.3'], {}, /^--tls-min-version would not/],
    ['a variable that the file lacks', [], { ETCD_PEER_CERT_ALLOWED_CN: 'a' }, /^ETCD_PEER_CERT_ALLOWED_CN would not/],
    ['a misspelled variable', [], { ETCD_PEER_CERT_AUTH: 'true' }, /no such variable/],
  ] as const)
    assert.throws(() => beside([...args], environment, file), { code: 'config/usage', message }, name);
  beside(['--trusted-ca-file=ca', '--name=b', '--cors=*'], { ETCD_CLIENT_CERT_AUTH: '1' }, file);
  beside(['--client-cert-auth=false'], { ETCD_TRUSTED_CA_FILE: '', ETCD_PEER_CLIENT_CERT_AUTH: 'false' });
});

test('an unknown variable is refused only if it is meant to restrict access', () => {
  for (const name of [
    'ETCD_CLIENT_CERT_AUHT',
    'ETCD_CLIENT_TRUSTED_CA_FILE',
    'ETCD_CLIENT_CERT_ALLOWED_CN',
    'ETCD_PEER_CA_FILE',
  ]) {
    const message = new RegExp(`^${name} would not restrict access`);
    assert.throws(() => addEnvironment(emptySettings(), { [name]: 'true' }), { message });
    addEnvironment(emptySettings(), { [name]: '' });
  }
  // Kubernetes, container images and clients set these.
  const others = ['PORT', 'SERVICE_HOST', 'CLIENT_PORT', 'CONF_FILE', 'ROOT_PASSWORD', 'CA_FILE', 'CACERT', 'HOSTS'];
  others.push('CERTS', 'PORTS', 'CLIENT_CERT_PATH', 'CLIENT_CA_FILE', 'PEER_CA_FILE', 'PEER_TRUSTED_CA_FILE');
  addEnvironment(emptySettings(), Object.fromEntries(others.map((name) => [`ETCD_${name}`, 'x'])));
});
