export { Authority, CertificateFolder, type PairOptions } from './authority.ts';
export { type CertificateShape, makeCertificateShapes, type ShapeServer, serveShape } from './certificate-shapes.ts';
export { tlsSettings } from './tls-settings.ts';
