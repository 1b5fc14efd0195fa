/* The request and the response of /quorate/instance, as JSON (docs/spec/peer-protocol.md#instance). */
import { checkPeerUrls, type Descent, descentFromText } from '@quorate/api';
import { attempt, CodedError } from '@quorate/base';
import type { EntrySample } from '@quorate/recovery';
import { memberIdFromText, memberIdText } from '@quorate/state-machine';
import { type Instance, instanceFromText, instanceText, type Replaced, replacedFromJson } from '@quorate/storage';
import { type LogComparison, samplesMax } from './entry-samples.ts';

/** What a member tells about the clusters before its own cluster. */
export interface Notice {
  readonly descent?: Descent | undefined;
  readonly replaced?: Replaced | undefined;
  /** The former members can join the sender at this URL. It comes with `replaced`. */
  readonly peerUrl?: string | undefined;
}

/** Both sides say who they are. */
export interface Introduction extends Notice {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly instance: Instance;
}

export interface InstanceRequest extends Introduction {
  /** The receiver first applies all that is committed, if it can. */
  readonly catchesUp: boolean;
  /** The receiver compares these entries with its log. */
  readonly samples: readonly EntrySample[];
}

const standings = ['confirmed', 'served', 'unserved', 'removed', 'unlisted'] as const;

export interface InstanceReport extends Introduction {
  /**
   * What the receiver knows of the sender's member id. `confirmed` means that this id has shown the receiver's instance
   * id before.
   */
  readonly standing: (typeof standings)[number];
  readonly log: LogComparison;
  readonly hasCaughtUp: boolean;
  readonly appliedIndex: number;
  readonly revision: number;
  /** The receiver has found that the sender's instance is not the history of its data. */
  readonly objects: boolean;
  /** The last entry of the receiver's log. */
  readonly last?: { readonly index: number; readonly term: number } | undefined;
  /** The receiver's directory had the sender's instance id before it was forced. */
  readonly isSuccessor?: boolean;
  /** The receiver leads, and the sender's member id has acknowledged the entries up to this index. */
  readonly acknowledgedIndex?: number | undefined;
  /** A process with the sender's member id has a working stream from the receiver. */
  readonly isConnected?: boolean;
  /** The listed URLs of the sender's member id, and those that a stream with this id has announced. */
  readonly knownUrls?: readonly string[] | undefined;
  /** The client URLs that the sender's member id has published last. */
  readonly clientUrls?: readonly string[] | undefined;
  /** A random number that the receiver has drawn if it has checked that it is no copy. */
  readonly processId?: bigint | undefined;
}

export function encodeInstanceMessage(message: InstanceRequest | InstanceReport): string {
  const fields = { ...message, instance: instanceText(message.instance) };
  return JSON.stringify(fields, (_, value) => (typeof value === 'bigint' ? memberIdText(value) : value));
}

function invalid(what: string): never {
  throw new CodedError('peer/bad-message', `a message about the instance has no valid ${what}`);
}

function decode(text: string): [Introduction, Readonly<Record<string, unknown>>] {
  const fields: Readonly<Record<string, unknown>> = attempt(() => ({ ...JSON.parse(text) })) ?? invalid('JSON');
  const read = <Value>(key: string, parse: (text: string) => Value | undefined): Value =>
    (typeof fields[key] === 'string' ? parse(fields[key]) : undefined) ?? invalid(key);
  const ids = { clusterId: read('clusterId', memberIdFromText), memberId: read('memberId', memberIdFromText) };
  const descent = descentFromText(JSON.stringify(fields.descent));
  const replaced = attempt(() => replacedFromJson(fields.replaced as Replaced));
  const notice = {
    ...(descent && { descent }),
    ...(replaced && { replaced, peerUrl: checkPeerUrls([String(fields.peerUrl)])?.[0] }),
  };
  return [{ ...ids, ...notice, instance: read('instance', instanceFromText) }, fields];
}

/** @throws CodedError peer/bad-message */
export function decodeInstanceRequest(text: string): InstanceRequest {
  const [introduction, { catchesUp, samples }] = decode(text);
  const isSample = (each: unknown) => Array.isArray(each) && each.length === 3 && each.every(Number.isSafeInteger);
  if (!Array.isArray(samples) || samples.length > samplesMax || !samples.every(isSample)) invalid('samples');
  return { ...introduction, catchesUp: catchesUp === true, samples };
}

/** @throws CodedError peer/bad-message */
export function decodeInstanceReport(text: string): InstanceReport {
  const [introduction, fields] = decode(text);
  const { index, term } = { ...(fields.last as { index?: unknown; term?: unknown }) };
  const { knownUrls, clientUrls, processId } = fields;
  const urlsOf = (urls: readonly unknown[]) => urls.flatMap((url) => checkPeerUrls([String(url)]) ?? []);
  return {
    ...introduction,
    standing: standings.find((each) => each === fields.standing) ?? invalid('standing'),
    log: fields.log === 'same' || fields.log === 'different' ? fields.log : 'unknown',
    hasCaughtUp: fields.hasCaughtUp === true,
    appliedIndex: Number(fields.appliedIndex),
    revision: Number(fields.revision),
    objects: fields.objects === true,
    ...(typeof index === 'number' && typeof term === 'number' && { last: { index, term } }),
    ...(fields.isSuccessor === true && { isSuccessor: true }),
    ...(typeof fields.acknowledgedIndex === 'number' && { acknowledgedIndex: fields.acknowledgedIndex }),
    ...(fields.isConnected === true && { isConnected: true }),
    ...(Array.isArray(clientUrls) && { clientUrls: clientUrls.map(String) }),
    ...(Array.isArray(knownUrls) && { knownUrls: urlsOf(knownUrls) }),
    ...(typeof processId === 'string' && { processId: memberIdFromText(processId) }),
  };
}
