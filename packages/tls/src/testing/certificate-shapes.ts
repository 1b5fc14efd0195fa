import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer, type SecureContextOptions } from 'node:tls';
import type { Role } from '../node/parsed-certificate.ts';
import type { Accepted } from './shape.ts';
import { shapeTable } from './shape-table.ts';

/** The files of one row of the table, in PEM, with the expected verdicts. */
export interface CertificateShape {
  readonly name: string;
  readonly ca: string;
  /** The options of a client or server that sends exactly the certificates of the shape, however weak they are. */
  readonly owner: SecureContextOptions & { readonly cert: string; readonly key: string };
  /** The host by which clients connect to a server with this certificate. */
  readonly host: string;
  isAccepted(verifier: 'etcd' | 'quorate', role: Role): boolean;
}

/** Issues the certificates of the rows whose names pass the filter. No row trusts a certificate of another row. */
export function makeCertificateShapes(filter: (name: string) => boolean = () => true): CertificateShape[] {
  return shapeTable
    .filter(([name]) => filter(name))
    .map(([name, etcd, make, { quorate = etcd, isByName } = {}]) => {
      const { trusted, sent } = make();
      const verdicts: Record<'etcd' | 'quorate', Accepted> = { etcd, quorate };
      const key = sent[0].privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
      return {
        name,
        ca: trusted.map(({ pem }) => pem).join(''),
        owner: { cert: sent.map(({ pem }) => pem).join(''), key, ciphers: 'DEFAULT:@SECLEVEL=0' },
        host: isByName ? 'localhost' : '127.0.0.1',
        isAccepted: (verifier, role) => verdicts[verifier] === 'both' || verdicts[verifier] === role,
      };
    });
}

export interface ShapeServer {
  readonly port: number;
  readonly url: string;
  /** Tells whether the first client has accepted the certificate, which it shows by sending data. */
  readonly isAccepted: Promise<boolean>;
  close(): void;
}

/** Starts a server with the certificate of a shape. It closes each connection when the client's verdict is known. */
export async function serveShape({ owner, host }: CertificateShape): Promise<ShapeServer> {
  const server = createServer({ ...owner, ALPNProtocols: ['h2', 'http/1.1'] });
  const isAccepted = new Promise<boolean>((resolve) => {
    server.on('tlsClientError', () => resolve(false));
    server.on('secureConnection', (socket) => {
      socket.on('error', () => {});
      socket.once('close', () => resolve(false));
      socket.once('data', () => {
        resolve(true);
        socket.destroy();
      });
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { port, url: `https://${host}:${port}`, isAccepted, close: () => void server.close() };
}
