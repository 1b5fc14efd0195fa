import { describeValue, messageOf, type OptionRules, optionRules, readOptions } from '@quorate/base';
import { parseMemberUrl } from '@quorate/text-formats';
import type { Codec, Machine, RecoveryOptions, ReplicaOptions, TlsOptions } from './api.ts';
import { callRules } from './call-options.ts';
import { jsonCodec } from './format/json-codec.ts';
import { invalid } from './replica-error.ts';

export interface Address {
  readonly id: string;
  readonly url: string;
}

/** The checked options, with their defaults. */
export interface Settings extends Address {
  /** They are sorted by id, and include this node. */
  readonly peers: readonly Address[];
  readonly listen: string;
  readonly hasTls: boolean;
  readonly cluster: string;
  readonly dataDir: string;
  readonly join: boolean;
  readonly machine: Machine;
  readonly version: number;
  readonly compareStates: boolean;
  readonly chooseLeader: boolean;
  readonly leaderPriority: number;
  readonly codec: Codec;
  readonly commandBytesMax: number;
  readonly snapshotEvery: number | undefined;
  readonly electionMs: number;
  readonly heartbeatMs: number;
}

const mebibyte = 1024 * 1024;
const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

const { boolean, func, integer, logger, methods, object, optional, text, nonEmptyText, unchecked } = optionRules;

export const codecRule = optional(methods('encode', 'decode'));

const rules: OptionRules<ReplicaOptions> = {
  id: unchecked,
  peers: unchecked,
  dataDir: nonEmptyText,
  machine: methods('apply', 'snapshot', 'restore'),
  join: optional(boolean),
  cluster: optional(text),
  listen: optional(text),
  tls: optional(object<TlsOptions>({ certFile: nonEmptyText, keyFile: nonEmptyText, caFile: nonEmptyText })),
  codec: codecRule,
  commandBytesMax: optional(integer(1, 64 * mebibyte)),
  snapshotEvery: optional(integer(1)),
  electionMs: optional(integer(50, 60_000)),
  compareStates: optional(boolean),
  chooseLeader: optional(boolean),
  leaderPriority: optional(integer(0)),
  logger: optional(logger),
  quiet: optional(boolean),
  onFatal: optional(func),
  ...callRules,
};

/**
 * @param more the rules for the further options of a recovery
 * @throws ReplicaError replica/invalid-argument, like all functions of this file
 */
export function settingsOf(
  options: ReplicaOptions,
  more?: OptionRules<Omit<RecoveryOptions, keyof ReplicaOptions>>,
): Settings {
  readOptions(options, { ...rules, ...more }, invalid);
  const { dataDir, machine, snapshotEvery, join = false, cluster = '', codec = jsonCodec } = options;
  const { commandBytesMax = mebibyte, electionMs = 1_000, compareStates = true } = options;
  const { chooseLeader = false, leaderPriority = 1 } = options;
  const hasTls = options.tls !== undefined;
  const id = checkId(options.id);
  const peers = checkPeers(options.peers, hasTls);
  const url = peers.find((peer) => peer.id === id)?.url;
  if (url === undefined) throw invalid(`peers must contain this node, ${id}`);
  if (join && peers.length === 1) throw invalid('with join, peers must contain a node of the running cluster');
  if (!hasTls && 'tls' in options && !Object.values(options.peers).every((peer) => peer.includes('://')))
    throw invalid(
      'tls is undefined; to run without TLS, leave the option out, or begin each URL in peers with http://',
    );
  const version = checkMachine(machine);
  const listen = checkUrl(options.listen ?? url, hasTls);
  const heartbeatMs = Math.floor(electionMs / 10);
  return {
    id,
    url,
    peers,
    listen,
    hasTls,
    cluster,
    dataDir,
    join,
    machine,
    codec,
    commandBytesMax,
    snapshotEvery,
    electionMs,
    heartbeatMs,
    version,
    compareStates,
    chooseLeader,
    leaderPriority,
  };
}

/** @returns the version of the machine */
function checkMachine({ apply, version = 1, storedPosition }: Machine): number {
  if (Object.prototype.toString.call(apply) !== '[object Function]') throw invalid('machine.apply must be synchronous');
  if (storedPosition !== undefined) checkType('machine.storedPosition', storedPosition, 'function');
  if (Number.isSafeInteger(version) && version >= 1) return version;
  throw invalid(`machine.version must be an integer from 1 on, not ${describeValue(version)}`);
}

export function checkType(name: string, value: unknown, type: 'string' | 'function'): void {
  if (typeof value !== type) throw invalid(`${name} must be a ${type}, not ${describeValue(value)}`);
}

export function checkId(id: unknown): string {
  if ((typeof id === 'string' || Number.isSafeInteger(id)) && /^\w[\w.:-]{0,127}$/.test(String(id))) return String(id);
  throw invalid(
    `an id must be an integer from 0 on, or up to 128 letters, digits and _.:- and not ${describeValue(id)}`,
  );
}

/** Returns the URL in one spelling. `host:port` is enough. */
export function checkUrl(text: string, hasTls: boolean): string {
  checkType('a URL', text, 'string');
  const scheme = hasTls ? 'https' : 'http';
  const trimmed = text.trim().replace(/\/$/, '').toLowerCase();
  try {
    const url = parseMemberUrl(trimmed.includes('://') ? trimmed : `${scheme}://${trimmed}`);
    if (url.scheme !== scheme)
      throw new Error(`${hasTls ? 'with' : 'without'} the option tls it must begin with ${scheme}://`);
    if (url.host === '' || url.port < 1 || url.port > 65_535)
      throw new Error('it needs a host, and a port from 1 to 65535');
    return url.href;
  } catch (error) {
    throw invalid(`invalid URL ${JSON.stringify(text)}: ${messageOf(error)}`);
  }
}

function checkPeers(peers: ReplicaOptions['peers'], hasTls: boolean): Address[] {
  if (!isObject(peers) || Symbol.iterator in peers) {
    throw invalid("peers must be an object of URLs by id, such as { 1: 'http://10.0.0.1:7001' }");
  }
  const list = Object.entries(peers).map(([id, url]) => ({ id: checkId(id), url: checkUrl(url, hasTls) }));
  const twice = list.find(({ url }, i) => list.findIndex((peer) => peer.url === url) < i);
  if (twice !== undefined) throw invalid(`two peers have the URL ${twice.url}`);
  return list.sort((a, b) => (a.id < b.id ? -1 : 1));
}
