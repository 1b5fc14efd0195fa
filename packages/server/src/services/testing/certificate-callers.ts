import type { CallSettings } from './scripted-call.ts';

export const certificateOf = (commonName: string): CallSettings => ({
  peer: {
    address: 'client:1',
    secure: true,
    certificate: { commonName, verified: true, alternativeNames: [], serialNumber: '' },
  },
});

/** With these flags, a certificate identifies its user. A member without sockets does not read the files. */
export const withCertificates = [
  ...['--listen-client-urls=https://localhost:2379', '--advertise-client-urls=https://localhost:2379'],
  ...['--cert-file=a.crt', '--key-file=a.key', '--trusted-ca-file=ca.crt', '--client-cert-auth'],
];
