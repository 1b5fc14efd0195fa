/** The conformance suite `tls` checks the verdicts of this table with the real etcd. */
import { der } from '../node/der.ts';
import { belowIntermediate, belowRoot, type Chain, direct, hierarchy, type ShapeRow } from './shape.ts';
import {
  authority,
  directoryName,
  email,
  type Fields,
  issuerUrls,
  leaf,
  nameConstraints,
  netscapeType,
  network,
  policies,
  policyMapping,
  policyRequired,
  unknownExtension,
  uri,
} from './shape-builder.ts';

const expired: Fields = { days: [-30, -1] };
const early: Fields = { days: [1, 30] };
const refused = { quorate: 'none' } as const;
const byName = { isByName: true } as const;

const selfSigned = (fields: Fields) => (): Chain => {
  const own = leaf(undefined, fields);
  return { trusted: [own], sent: [own] };
};

const anchors: readonly ShapeRow[] = [
  ['a root', 'both', direct()],
  ['only the intermediate is trusted', 'both', belowIntermediate({})],
  ['only the intermediate is trusted, and it is sent', 'both', hierarchy(['lower'], ['lower'])],
  ['only the intermediate is trusted, and the whole chain is sent', 'both', hierarchy(['lower'], ['lower', 'root'])],
  ['the upper of two intermediates is trusted', 'both', hierarchy(['upper'], ['lower'])],
  ['the upper of two intermediates is trusted, and the lower is missing', 'none', hierarchy(['upper'], [])],
  ['the intermediate and the root are trusted', 'both', hierarchy(['lower', 'root'], [])],
  ['the root is trusted, and the intermediate is missing', 'none', hierarchy(['root'], [])],
  ['only the leaf is trusted', 'both', hierarchy(['leaf'], [])],
  ['only the leaf is trusted, and the whole chain is sent', 'both', hierarchy(['leaf'], ['lower', 'root'])],
  ['a trusted leaf has expired', 'none', hierarchy(['leaf'], [], { leaf: expired })],
  ['a trusted leaf is for servers', 'server', hierarchy(['leaf'], [], { leaf: { usages: ['server'] } })],
  ['a self-signed leaf is trusted', 'both', selfSigned({})],
  ['a self-signed authority is its own leaf', 'both', selfSigned({ isAuthority: true, keyUsages: [], usages: [] })],
  ['a self-signed leaf is not trusted', 'none', () => ({ trusted: [authority()], sent: [leaf(undefined)] })],
  ['another root is sent', 'none', () => ({ ...hierarchy([], ['lower', 'root'])(), trusted: [authority()] })],
  [
    'a sibling of the intermediate is trusted',
    'none',
    () => {
      const root = authority();
      const issuer = authority(root);
      return { trusted: [authority(root)], sent: [leaf(issuer), issuer, root] };
    },
  ],
  [
    'the root of the trusted intermediate signs the leaf',
    'none',
    () => {
      const root = authority();
      const trusted = authority(root);
      return { trusted: [trusted], sent: [leaf(root), trusted, root] };
    },
  ],
  [
    'the issuer has the name and key id of the trusted intermediate, and another key',
    'none',
    () => {
      const trusted = authority(authority());
      return { trusted: [trusted], sent: [leaf({ ...trusted, privateKey: authority().privateKey })] };
    },
  ],
  ['a trusted leaf signs a leaf', 'none', belowIntermediate({ lower: { isAuthority: false, keyUsages: [] } })],
  ['an intermediate is not an authority', 'none', belowRoot({ lower: { isAuthority: false } })],
  ['a root of version 1', 'both', direct({ keyIds: 'none' }, { isVersion1: true })],
  ['an intermediate of version 1', 'none', belowRoot({ lower: { isVersion1: true }, leaf: { keyIds: 'none' } })],
  [
    'a trusted intermediate of version 1',
    'both',
    belowIntermediate({ lower: { isVersion1: true }, leaf: { keyIds: 'none' } }),
    refused,
  ],
  ['a root without basic constraints', 'none', direct({}, { isAuthority: undefined })],
  [
    'a trusted intermediate without basic constraints',
    'none',
    belowIntermediate({ lower: { isAuthority: undefined } }),
  ],
];

const orders: readonly ShapeRow[] = [
  ['two intermediates in order', 'both', hierarchy(['root'], ['lower', 'upper'])],
  ['two intermediates in reverse order', 'both', hierarchy(['root'], ['upper', 'lower'])],
  ['the root before the intermediates', 'both', hierarchy(['root'], ['root', 'upper', 'lower'])],
  ['the root between the intermediates', 'both', hierarchy(['upper'], ['upper', 'root', 'lower'])],
  ['the leaf and the intermediate twice', 'both', hierarchy(['root'], ['leaf', 'lower', 'lower'])],
  [
    'unrelated certificates in the chain',
    'both',
    () => {
      const root = authority();
      const issuer = authority(root);
      return { trusted: [root], sent: [leaf(issuer), authority(), authority(authority(), expired), issuer] };
    },
  ],
  [
    'a path length that allows the intermediate',
    'both',
    belowRoot({ root: { pathLength: 1 }, lower: { pathLength: 0 } }),
  ],
  ['a path length of the root that is exceeded', 'none', belowRoot({ root: { pathLength: 0 } })],
  [
    'a path length of the trusted intermediate that is exceeded',
    'none',
    hierarchy(['upper'], ['lower'], { upper: { pathLength: 0 } }),
  ],
  [
    'a path length that is exceeded above the trusted intermediate',
    'both',
    hierarchy(['lower'], ['lower', 'root'], { root: { pathLength: 0 } }),
  ],
  [
    'a path length that a new key of the root exceeds',
    'none',
    belowRoot({ root: { name: 'rolled', pathLength: 0 }, lower: { name: 'rolled' } }),
  ],
];

const dates: readonly ShapeRow[] = [
  ['an expired leaf', 'none', belowIntermediate({ leaf: expired })],
  ['a leaf that is not valid yet', 'none', belowIntermediate({ leaf: early })],
  ['an expired intermediate', 'none', belowRoot({ lower: expired })],
  ['an expired root', 'none', direct({}, expired)],
  ['an expired trusted intermediate', 'none', belowIntermediate({ lower: expired })],
  ['a trusted intermediate that is not valid yet', 'none', belowIntermediate({ lower: early })],
  [
    'an expired root above the trusted intermediate',
    'both',
    hierarchy(['root', 'lower'], ['lower', 'root'], { root: expired }),
  ],
  ['a root that is valid after 2050', 'both', direct({}, { days: [-1, 36_500] })],
];

/** An old root has cross-signed a new root, and both have signed the same intermediate. */
function crossSigned(pick: (all: ReturnType<typeof crossSignedCertificates>) => Chain, old: Fields = {}): () => Chain {
  return () => pick(crossSignedCertificates(old));
}

function crossSignedCertificates(oldFields: Fields) {
  const [oldRoot, newRoot] = [authority(undefined, oldFields), authority()];
  const byNew = authority(newRoot);
  const [byOld, lapsed] = [authority(oldRoot, { like: byNew }), authority(newRoot, { like: byNew, ...expired })];
  return { oldRoot, newRoot, cross: authority(oldRoot, { like: newRoot }), byNew, byOld, lapsed, own: leaf(byNew) };
}

/** The CA file has two roots with one name, as during the replacement of a root's key. The second root signs. */
const twoRoots = (name: string, fields: Fields) => (): Chain => {
  const [first, second] = [authority(undefined, { name, ...fields }), authority(undefined, { name, ...fields })];
  return { trusted: [first, second], sent: [leaf(second, fields)] };
};

/** The CA file has a new certificate for the name and the key of the root. */
const renewedRoot = (fields: Fields) => (): Chain => {
  const root = authority();
  return { trusted: [authority(undefined, { like: root })], sent: [leaf(root, fields)] };
};

const renewals: readonly ShapeRow[] = [
  [
    'a cross-signed root, with the old root trusted',
    'both',
    crossSigned((c) => ({ trusted: [c.oldRoot], sent: [c.own, c.byNew, c.cross] })),
  ],
  [
    'a cross-signed root, with the new root trusted',
    'both',
    crossSigned((c) => ({ trusted: [c.newRoot], sent: [c.own, c.byNew, c.cross] })),
  ],
  [
    'a cross-signed root, with the cross-signature trusted',
    'both',
    crossSigned((c) => ({ trusted: [c.cross], sent: [c.own, c.byNew, c.newRoot] })),
  ],
  [
    'a cross-signed root, with both roots trusted and the old expired',
    'both',
    crossSigned((c) => ({ trusted: [c.oldRoot, c.newRoot], sent: [c.own, c.byNew, c.cross] }), expired),
  ],
  [
    'a cross-signed intermediate, with the trusted version sent first',
    'both',
    crossSigned((c) => ({ trusted: [c.newRoot], sent: [c.own, c.byNew, c.byOld] })),
  ],
  [
    'a cross-signed intermediate, with the trusted version sent second',
    'both',
    crossSigned((c) => ({ trusted: [c.newRoot], sent: [c.own, c.byOld, c.byNew] })),
    refused,
  ],
  [
    'a cross-signed intermediate, with the other version in the CA file',
    'both',
    crossSigned((c) => ({ trusted: [c.byOld], sent: [c.own, c.byNew] })),
  ],
  [
    'a renewed intermediate is sent after the expired version',
    'both',
    crossSigned((c) => ({ trusted: [c.newRoot], sent: [c.own, c.lapsed, c.byNew] })),
  ],
  [
    'a renewed intermediate is sent, and the CA file has the expired version',
    'both',
    crossSigned((c) => ({ trusted: [c.lapsed, c.newRoot], sent: [c.own, c.byNew] })),
  ],
  [
    'a renewed intermediate is trusted, and the expired version is sent',
    'both',
    crossSigned((c) => ({ trusted: [c.byNew], sent: [c.own, c.lapsed] })),
  ],
  ['a renewed root', 'both', renewedRoot({})],
  ['a renewed root, whose old serial number the leaf names', 'both', renewedRoot({ keyIds: 'serial' }), refused],
  ['two roots with one name', 'both', twoRoots('twin', {})],
  ['two roots with one name, without key ids', 'both', twoRoots('twin without ids', { keyIds: 'none' }), refused],
  ['a leaf with the name of its root', 'both', direct({ name: 'same' }, { name: 'same' })],
  [
    'a leaf with the name of its root, without key ids',
    'both',
    direct({ name: 'same without ids', keyIds: 'none' }, { name: 'same without ids' }),
    refused,
  ],
  ['the name of the issuer in another encoding', 'none', direct({ hasPrintableIssuer: true })],
];

const usages: readonly ShapeRow[] = [
  ['a leaf for servers', 'server', belowIntermediate({ leaf: { usages: ['server'] } })],
  ['a leaf for clients', 'client', belowIntermediate({ leaf: { usages: ['client'] } })],
  ['a leaf for code signing', 'none', direct({ usages: ['codeSigning'] })],
  ['a leaf for server-gated cryptography', 'none', direct({ usages: ['serverGatedCrypto'] })],
  ['a leaf without usages', 'both', direct({ usages: [], keyUsages: [], isAuthority: undefined })],
  ['a leaf for any usage', 'both', direct({ usages: ['any'] }), refused],
  ['a leaf for any usage, for servers and for clients', 'both', direct({ usages: ['any', 'server', 'client'] })],
  [
    'a leaf whose key is only for encipherment',
    'both',
    direct({ keyUsages: ['keyEncipherment'] }),
    { quorate: 'server' },
  ],
  [
    'a leaf whose key is only for certificates',
    'both',
    direct({ keyUsages: ['keyCertSign'], isAuthority: true }),
    refused,
  ],
  [
    'a leaf of the Netscape type for servers',
    'both',
    direct({ extensions: [netscapeType('server', false)] }),
    { quorate: 'server' },
  ],
  ['an intermediate for servers', 'server', belowRoot({ lower: { usages: ['server'] } })],
  ['an intermediate for any usage', 'both', belowRoot({ lower: { usages: ['any'] } }), refused],
  ['a trusted intermediate for servers', 'server', belowIntermediate({ lower: { usages: ['server'] } })],
  ['a trusted intermediate for clients', 'client', belowIntermediate({ lower: { usages: ['client'] } })],
  ['a trusted intermediate for any usage', 'both', belowIntermediate({ lower: { usages: ['any'] } })],
  [
    'a trusted intermediate for any usage, with a leaf for servers',
    'server',
    belowIntermediate({ lower: { usages: ['any'] }, leaf: { usages: ['server'] } }),
  ],
  [
    'a trusted intermediate whose key is not for certificates',
    'none',
    belowIntermediate({ lower: { keyUsages: ['digitalSignature'] } }),
  ],
  ['a root for servers', 'server', direct({}, { usages: ['server'] })],
  ['a root for any usage', 'both', direct({}, { usages: ['any'] })],
  ['a root without key usages', 'both', direct({}, { keyUsages: [] })],
];

/** The trusted intermediate has the name constraints. */
const constrained = (constraints: Buffer, leafFields: Fields = {}) =>
  belowIntermediate({ lower: { extensions: [constraints] }, leaf: leafFields });
const alsoFor = (...hosts: readonly (string | Buffer)[]): Fields => ({ hosts: ['127.0.0.1', ...hosts] });
const permitting = (...permitted: readonly (string | Buffer)[]) => nameConstraints({ permitted });
const excluding = (...excluded: readonly (string | Buffer)[]) => nameConstraints({ excluded });

const constraints: readonly ShapeRow[] = [
  ['a permitted name and address', 'both', constrained(permitting('localhost', network('127.0.0.0', '255.0.0.0')))],
  ['a permitted subdomain', 'both', constrained(permitting('.a.test'), alsoFor('etcd.a.test', '*.b.a.test'))],
  ['a domain of which only subdomains are permitted', 'none', constrained(permitting('.a.test'), alsoFor('a.test'))],
  ['a name that is not permitted', 'none', constrained(permitting('a.test'))],
  ['a name that the root does not permit', 'none', belowRoot({ root: { extensions: [permitting('a.test')] } })],
  [
    'a name that only the root above the trusted intermediate does not permit',
    'both',
    hierarchy(['lower'], ['lower', 'root'], { root: { extensions: [permitting('a.test')] } }),
  ],
  ['an address that is not permitted', 'none', constrained(permitting(network('10.0.0.0', '255.0.0.0')))],
  [
    'an IPv6 address where IPv4 is permitted',
    'none',
    constrained(permitting(network('127.0.0.0', '255.0.0.0')), alsoFor('::1')),
  ],
  ['an excluded name', 'none', constrained(excluding('localhost'))],
  ['an excluded address', 'none', constrained(excluding(network('127.0.0.0', '255.0.0.0')))],
  ['a wildcard that matches an excluded name', 'none', constrained(excluding('secret.a.test'), alsoFor('*.a.test'))],
  ['a wildcard that matches no excluded name', 'both', constrained(excluding('secret.b.a.test'), alsoFor('*.a.test'))],
  ['a permitted URI', 'both', constrained(permitting(uri('a.test')), alsoFor(uri('spiffe://a.test/etcd')))],
  ['a URI that is not permitted', 'none', constrained(permitting(uri('a.test')), alsoFor(uri('spiffe://b.test/etcd')))],
  [
    'a URI in a subdomain of a permitted host',
    'both',
    constrained(permitting(uri('a.test')), alsoFor(uri('spiffe://b.a.test/etcd'))),
    refused,
  ],
  [
    'a URI in a subdomain of an excluded host',
    'none',
    constrained(excluding(uri('a.test')), alsoFor(uri('spiffe://b.a.test/etcd'))),
  ],
  [
    'an email address that is not permitted',
    'none',
    constrained(permitting(email('a.test')), alsoFor(email('user@b.test'))),
  ],
  [
    'an email address in a subdomain of an excluded host',
    'none',
    constrained(excluding(email('a.test')), alsoFor(email('user@b.a.test'))),
  ],
  [
    'a common name that is not permitted, without DNS names',
    'both',
    constrained(permitting('a.test'), { ...alsoFor(), name: 'etcd.b.test' }),
    refused,
  ],
  ['a critical constraint for subjects', 'none', constrained(permitting(directoryName('member')), { name: 'member' })],
  [
    'a subject that an uncritical constraint does not permit',
    'both',
    constrained(nameConstraints({ permitted: [directoryName('member')] }, false)),
    refused,
  ],
];

const [policy, otherPolicy] = ['1.3.6.1.4.1.32473.2', '1.3.6.1.4.1.32473.3'];
const withPolicies = (lower: readonly Buffer[], leafPolicy: string) =>
  belowRoot({ lower: { extensions: [policies(policy), ...lower] }, leaf: { extensions: [policies(leafPolicy)] } });

const extensions: readonly ShapeRow[] = [
  ['an unknown extension', 'both', direct({ extensions: [unknownExtension(false)] })],
  ['an unknown critical extension', 'none', direct({ extensions: [unknownExtension(true)] })],
  [
    'an unknown critical extension of the trusted intermediate',
    'none',
    belowIntermediate({ lower: { extensions: [unknownExtension(true)] } }),
  ],
  ['a critical Netscape type', 'none', direct({ extensions: [netscapeType('both', true)] })],
  ['an extension twice', 'none', direct({ extensions: [unknownExtension(false), unknownExtension(false)] })],
  ['a negative serial number', 'none', direct({ serial: Buffer.of(0x80, 1) })],
  [
    'a negative serial number above the trusted intermediate',
    'none',
    hierarchy(['lower'], ['lower', 'root'], { root: { serial: Buffer.of(0x80, 1) } }),
  ],
  ['the serial number 0', 'both', direct({ serial: Buffer.of(0) })],
  ['different policies', 'both', withPolicies([], otherPolicy)],
  ['a required policy', 'both', withPolicies([policyRequired], policy)],
  ['a required policy that the leaf lacks', 'none', withPolicies([policyRequired], otherPolicy)],
  [
    'a required policy that is mapped to that of the leaf',
    'both',
    withPolicies([policyRequired, policyMapping(policy, otherPolicy)], otherPolicy),
  ],
  [
    'a required policy that is mapped to another than that of the leaf',
    'none',
    withPolicies([policyRequired, policyMapping(policy, otherPolicy)], policy),
  ],
];

const algorithms: readonly ShapeRow[] = [
  ['keys on P-384 and P-521', 'both', direct({ key: 'P-384', digest: 'sha512' }, { key: 'P-521' })],
  ['keys of Ed25519', 'both', direct({ key: 'Ed25519' }, { key: 'Ed25519' })],
  ['RSA keys of 1024 bits', 'both', direct({ key: 'RSA-1024' }, { key: 'RSA-1024' })],
  ['a root with an RSA key of 512 bits', 'none', direct({}, { key: 'RSA-512' })],
  ['a root on P-224', 'both', direct({}, { key: 'P-224' })],
  ['an intermediate on secp256k1', 'none', belowRoot({ lower: { key: 'secp256k1' } })],
  ['a leaf with a key of Ed448', 'none', direct({ key: 'Ed448' })],
  ['a root with a key of Ed448', 'none', direct({}, { key: 'Ed448' })],
  ['a signature of RSA-PSS', 'both', direct({ pssSaltBytes: 32 }, { key: 'RSA-1024' })],
  ['a signature of RSA-PSS with a long salt', 'none', direct({ pssSaltBytes: 94 }, { key: 'RSA-1024' })],
  ['a leaf signed with SHA-224', 'none', direct({ digest: 'sha224' })],
  ['a leaf signed with SHA-1', 'none', direct({ digest: 'sha1' })],
  ['an intermediate signed with SHA-1', 'none', belowRoot({ lower: { digest: 'sha1' } })],
  ['a trusted intermediate signed with SHA-1', 'both', hierarchy(['lower'], ['lower'], { lower: { digest: 'sha1' } })],
  ['a root signed with SHA-1', 'both', hierarchy(['root'], ['lower', 'root'], { root: { digest: 'sha1' } })],
];

/** These leaves also name the address of the client, which the peer port checks. */
const names: readonly ShapeRow[] = [
  ['a name in upper case', 'both', direct(alsoFor('LOCALHOST')), byName],
  ['another name', 'client', direct(alsoFor('a.test')), byName],
  ['the host only as the common name', 'client', direct({ hosts: [], name: 'localhost' }), byName],
  ['the address only as the common name', 'client', direct({ hosts: [], name: '127.0.0.1' })],
  ['a leaf of version 1', 'client', direct({ isVersion1: true, name: 'localhost' }), byName],
  ['a wildcard as the whole name', 'client', direct(alsoFor('*')), byName],
  ['a name that ends with a dot', 'client', direct(alsoFor('localhost.')), byName],
  [
    'an IPv4 address in the form of IPv6',
    'none',
    direct({ hosts: [der(0x87, Buffer.from('00000000000000000000ffff7f000001', 'hex'))] }),
    { quorate: 'both' },
  ],
];

/** These rows imitate the default profiles of the tools, with smaller keys where the size does not matter. */
const rsaLeaf: Fields = { key: 'RSA-1024', keyUsages: ['digitalSignature', 'keyEncipherment'] };
const goAuthority: Fields = { key: 'RSA-1024', keyUsages: ['digitalSignature', 'keyEncipherment', 'keyCertSign'] };
const vault = {
  root: { key: 'RSA-2048' },
  lower: { key: 'RSA-1024', extensions: issuerUrls },
  leaf: { ...rsaLeaf, isAuthority: undefined, extensions: issuerUrls },
} as const;
const certManager = { lower: goAuthority, leaf: { ...rsaLeaf, name: '', usages: [] } } as const;
const kubeadmAuthority: Fields = { ...goAuthority, hosts: ['etcd-ca'] };

const tools: readonly ShapeRow[] = [
  ['Vault, with issuing_ca as the CA file', 'both', belowIntermediate(vault)],
  ['Vault, with ca_chain as the CA file', 'both', hierarchy(['lower', 'root'], ['lower'], vault)],
  ['cert-manager, with an intermediate as ca.crt', 'both', hierarchy(['lower'], ['lower'], certManager)],
  ['cert-manager, with the root as ca.crt', 'both', belowRoot(certManager)],
  ['cfssl, with a root', 'both', direct(rsaLeaf, { pathLength: 2 })],
  [
    'cfssl, with an intermediate',
    'both',
    belowIntermediate({ lower: { pathLength: 0, usages: ['server', 'client'] }, leaf: rsaLeaf }),
  ],
  ['kubeadm, with its own CA', 'both', direct(rsaLeaf, { ...kubeadmAuthority, serial: Buffer.of(0) })],
  ['kubeadm, with an external intermediate', 'both', belowIntermediate({ lower: kubeadmAuthority, leaf: rsaLeaf })],
  [
    'kubeadm, the client of the API server',
    'client',
    belowIntermediate({ lower: kubeadmAuthority, leaf: { ...rsaLeaf, usages: ['client'], hosts: [] } }),
  ],
];

export const shapeTable: readonly ShapeRow[] = [
  anchors,
  orders,
  dates,
  renewals,
  usages,
  constraints,
  extensions,
  algorithms,
  names,
  tools,
].flat();
