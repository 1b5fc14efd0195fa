/*
 * The requests between autopilots, as JSON on the peer port (docs/spec/peer-protocol.md#autopilot). Ids are hexadecimal
 * texts, and a member list is etcd's JSON in a text.
 */
import { checkPeerUrls, decodeMembers, type MemberInfo, membersJson } from '@quorate/api';
import { attempt, CodedError, utf8ToBytes } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { memberIdFromText, memberIdText } from '@quorate/state-machine';

/** Proves that the sender of a request has the join token, without sending the token. */
export interface JoinToken {
  sign(text: string): string;
  verify(text: string, signature: string): boolean;
}

/** A process without an open member. `id` is the id that it asks for. */
export interface WaitingStatus {
  readonly kind: 'empty' | 'damaged' | 'starting';
  readonly id: bigint;
}

/** Asks the receiver to look for a member. */
export interface Search {
  readonly sought: bigint;
  /** The peer URLs that this member wants to publish. */
  readonly soughtUrls?: readonly string[] | undefined;
}

export interface SearchResult {
  /** The sought member responds at its listed URLs. */
  readonly reachesSought?: boolean | undefined;
  /** Has a process id for each of `soughtUrls` at which the sought member responds. */
  readonly foundProcessIds?: readonly bigint[] | undefined;
}

/** What a member knows about another voter. */
export interface SilenceReport {
  readonly id: bigint;
  /** No member is known to have reached the voter for this time. It is 0 if the sender reaches the voter. */
  readonly silentMs: number;
  /** The cluster had this number of voters when the silence began. */
  readonly votersMin: number;
}

export interface MemberStatus extends SearchResult {
  readonly kind: 'member';
  readonly id: bigint;
  readonly leader: bigint;
  readonly appliedIndex: number;
  readonly revision: number;
  /** A digest of the member's `--initial-cluster-token`. */
  readonly clusterToken?: string | undefined;
  /** The member has a join token, and the request was not signed with it. */
  readonly refusesJoinToken?: boolean;
  /** The member is a learner that cannot get its promotion by itself. */
  readonly staysLearner?: boolean;
  /** The member leads, but no majority of the voters works. */
  readonly lacksWorkingVoters?: boolean;
  /** It is undefined if the member does not look for dead voters. */
  readonly silences?: readonly SilenceReport[] | undefined;
  /** A random number that the member draws at each start. */
  readonly processId?: bigint | undefined;
}

/** Asks the leader to add a learner, in place of the member `replaces` unless that is 0. */
export interface AdmitRequest {
  readonly kind: 'admit';
  readonly clusterId: bigint;
  readonly id: bigint;
  readonly replaces: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The leader logs it. */
  readonly reason: string;
}

export interface PromoteRequest {
  readonly kind: 'promote';
  readonly clusterId: bigint;
  readonly id: bigint;
}

export type ChangeRequest = AdmitRequest | PromoteRequest;

export type ChangeResponse =
  | { readonly kind: 'done'; readonly members: readonly MemberInfo[] }
  /**
   * After `later` the sender repeats the request. `forbidden` means that its credentials are not enough, and `keep-id`
   * that the cluster has no place for another learner.
   */
  | { readonly kind: 'later' | 'forbidden' | 'keep-id'; readonly reason: string };

interface StatusRequest extends Partial<Search> {
  readonly kind: 'status';
}

type Message = StatusRequest | WaitingStatus | MemberStatus | ChangeRequest | ChangeResponse;
type Fields = Readonly<Record<string, unknown>>;

const reasonLengthMax = 1_000;
/** A search sends a request to each of its URLs. */
const soughtUrlsMax = 64;

export function encodeMessage(message: Message, signature?: string): string {
  return JSON.stringify({ ...message, signature }, (key, value) => {
    if (key === 'members') return membersJson(value);
    if (key === 'reason') return value.slice(0, reasonLengthMax);
    return typeof value === 'bigint' ? memberIdText(value) : value;
  });
}

/** Returns the text that the signature of a request covers. */
export function signedText(request: ChangeRequest | StatusRequest): string {
  if (request.kind === 'status') return JSON.stringify([request.kind]);
  const details = request.kind === 'admit' ? [request.replaces, request.name, ...request.peerUrls] : [];
  return JSON.stringify([request.kind, request.clusterId, request.id, ...details].map(String));
}

function invalid(what: string): never {
  throw new CodedError('peer/bad-message', `a message of the autopilot has no valid ${what}`);
}

function parseFields(text: string): Fields {
  return attempt(() => ({ ...JSON.parse(text) })) ?? invalid('JSON');
}

const textOf = (fields: Fields, key: string): string => (typeof fields[key] === 'string' ? fields[key] : invalid(key));
const idOf = (fields: Fields, key: string): bigint => memberIdFromText(textOf(fields, key)) ?? invalid(key);
const countOf = (fields: Fields, key: string): number =>
  Number.isSafeInteger(fields[key]) ? (fields[key] as number) : invalid(key);

function textsOf(fields: Fields, key: string): string[] {
  const list = fields[key];
  return Array.isArray(list) && list.every((text) => typeof text === 'string') ? list : invalid(key);
}

const urlsOf = (fields: Fields, key: string): string[] => checkPeerUrls(textsOf(fields, key)) ?? invalid(key);

function silencesOf({ silences }: Fields): SilenceReport[] {
  if (!Array.isArray(silences)) return invalid('silences');
  return silences.map((entry) => {
    const fields: Fields = { ...entry };
    return { id: idOf(fields, 'id'), silentMs: countOf(fields, 'silentMs'), votersMin: countOf(fields, 'votersMin') };
  });
}

/** @throws CodedError peer/bad-message */
export function decodeRequest(text: string): (StatusRequest | ChangeRequest) & { readonly signature: string } {
  const fields = parseFields(text);
  const { kind } = fields;
  if (kind === 'status') {
    const signature = typeof fields.signature === 'string' ? fields.signature : '';
    if (fields.sought === undefined) return { kind, signature };
    const soughtUrls = fields.soughtUrls === undefined ? [] : urlsOf(fields, 'soughtUrls');
    if (soughtUrls.length > soughtUrlsMax) invalid('soughtUrls');
    return { kind, signature, sought: idOf(fields, 'sought'), soughtUrls };
  }
  const common = {
    clusterId: idOf(fields, 'clusterId'),
    id: idOf(fields, 'id') || invalid('id'),
    signature: textOf(fields, 'signature'),
  };
  if (kind === 'promote') return { kind, ...common };
  if (kind !== 'admit') return invalid('kind');
  return {
    kind,
    ...common,
    replaces: idOf(fields, 'replaces'),
    name: textOf(fields, 'name'),
    peerUrls: urlsOf(fields, 'peerUrls'),
    reason: textOf(fields, 'reason'),
  };
}

/** Sends requests to other autopilots. A result is undefined if the member runs without one, as a Go member does. */
export class AutopilotClient {
  private readonly client: Pick<PeerClient, 'autopilot'>;
  private readonly token: JoinToken | undefined;

  constructor(client: Pick<PeerClient, 'autopilot'>, token: JoinToken | undefined) {
    this.client = client;
    this.token = token;
  }

  async status(url: string, timeoutMs: number, search?: Search): Promise<WaitingStatus | MemberStatus | undefined> {
    const text = await this.client.autopilot?.(url, this.signed({ kind: 'status', ...search }), timeoutMs);
    if (text === undefined) return undefined;
    const fields = parseFields(text);
    const { kind } = fields;
    const id = idOf(fields, 'id');
    if (kind === 'empty' || kind === 'damaged' || kind === 'starting') return { kind, id };
    if (kind !== 'member') return invalid('kind');
    const [appliedIndex, revision] = [countOf(fields, 'appliedIndex'), countOf(fields, 'revision')];
    return {
      kind,
      id,
      leader: idOf(fields, 'leader'),
      appliedIndex,
      revision,
      clusterToken: fields.clusterToken === undefined ? undefined : textOf(fields, 'clusterToken'),
      refusesJoinToken: fields.refusesJoinToken === true,
      lacksWorkingVoters: fields.lacksWorkingVoters === true,
      staysLearner: fields.staysLearner === true,
      ...(fields.silences !== undefined && { silences: silencesOf(fields) }),
      ...(fields.processId !== undefined && { processId: idOf(fields, 'processId') }),
      ...(typeof fields.reachesSought === 'boolean' && { reachesSought: fields.reachesSought }),
      ...(fields.foundProcessIds !== undefined && {
        foundProcessIds: textsOf(fields, 'foundProcessIds').map(
          (one) => memberIdFromText(one) ?? invalid('process id'),
        ),
      }),
    };
  }

  /** Never rejects: a failure has the result `later`. */
  async change(url: string, request: ChangeRequest, timeoutMs: number): Promise<ChangeResponse | undefined> {
    try {
      const text = await this.client.autopilot?.(url, this.signed(request), timeoutMs);
      if (text === undefined) return undefined;
      const fields = parseFields(text);
      const { kind } = fields;
      if (kind === 'done') return { kind, members: decodeMembers(utf8ToBytes(textOf(fields, 'members'))) };
      return { kind: kind === 'forbidden' || kind === 'keep-id' ? kind : 'later', reason: textOf(fields, 'reason') };
    } catch (error) {
      return { kind: 'later', reason: `the leader at ${url} has not responded: ${(error as Error).message}` };
    }
  }

  private signed(request: ChangeRequest | StatusRequest): string {
    return encodeMessage(request, this.token?.sign(signedText(request)) ?? '');
  }
}
