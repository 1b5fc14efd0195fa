import type { Role } from '../node/parsed-certificate.ts';
import { authority, type Fields, type Issued, leaf } from './shape-builder.ts';

/** The roles in which a certificate is accepted. */
export type Accepted = 'both' | 'none' | Role;

export interface Chain {
  /** The content of the verifier's CA file. */
  readonly trusted: readonly Issued[];
  /** The content of the owner's certificate file. */
  readonly sent: readonly [Issued, ...Issued[]];
}

export interface Exceptions {
  /** The verdict of Quorate, if it differs from that of etcd. docs/spec/certificates.md lists each such shape. */
  readonly quorate?: Accepted;
  /** Clients connect to the server by the name localhost, and not by its address. */
  readonly isByName?: true;
}

/** A shape of certificates, with the verdict of etcd 3.7. */
export type ShapeRow = readonly [name: string, etcd: Accepted, make: () => Chain, exceptions?: Exceptions];

/** Returns the certificates of a root that signs a leaf. */
export function direct(leafFields: Fields = {}, rootFields: Fields = {}): () => Chain {
  return () => {
    const root = authority(undefined, rootFields);
    return { trusted: [root], sent: [leaf(root, leafFields)] };
  };
}

type Level = 'root' | 'upper' | 'lower' | 'leaf';
type Levels = Partial<Record<Level, Fields>>;

/**
 * Returns the certificates of a hierarchy. The root signs `upper`, which signs `lower`, which signs the leaf. `upper`
 * exists only if an argument names it. The leaf is sent first, and then `others`.
 */
export function hierarchy(trusted: readonly Level[], others: readonly Level[], fields: Levels = {}): () => Chain {
  return () => {
    const root = authority(undefined, fields.root);
    const hasUpper = 'upper' in fields || [...trusted, ...others].includes('upper');
    const upper = hasUpper ? authority(root, fields.upper) : root;
    const lower = authority(upper, fields.lower);
    const all = { root, upper, lower, leaf: leaf(lower, fields.leaf) };
    return { trusted: trusted.map((level) => all[level]), sent: [all.leaf, ...others.map((level) => all[level])] };
  };
}

/** The root is trusted, and the intermediate is sent. */
export const belowRoot = (fields: Levels): (() => Chain) => hierarchy(['root'], ['lower'], fields);

/** Only the intermediate is trusted, and only the leaf is sent. */
export const belowIntermediate = (fields: Levels): (() => Chain) => hierarchy(['lower'], [], fields);
