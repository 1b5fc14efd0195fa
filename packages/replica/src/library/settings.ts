import { messageOf } from '@quorate/base';
import { parseMemberUrl } from '@quorate/text-formats';
import type { CallOptions, Codec, Machine, ReplicaOptions } from './api.ts';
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
const shown = (value: unknown): string => (typeof value === 'string' ? JSON.stringify(value) : String(value));
const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

/** @throws ReplicaError replica/invalid-argument, like all functions of this file */
export function settingsOf(options: ReplicaOptions): Settings {
  checkCallOptions(options, [
    ...['id', 'peers', 'dataDir', 'machine', 'join', 'cluster', 'listen', 'tls', 'codec'],
    ...['commandBytesMax', 'snapshotEvery', 'electionMs', 'compareStates', 'logger', 'onFatal'],
    ...['chooseLeader', 'leaderPriority', 'quiet'],
  ]);
  const {
    dataDir,
    machine,
    tls,
    logger,
    onFatal,
    snapshotEvery,
    join = false,
    cluster = '',
    codec = jsonCodec,
  } = options;
  const { commandBytesMax = mebibyte, electionMs = 1_000, compareStates = true } = options;
  const { chooseLeader = false, leaderPriority = 1 } = options;
  const hasTls = tls !== undefined;
  const id = checkId(options.id);
  const peers = checkPeers(options.peers, hasTls);
  const url = peers.find((peer) => peer.id === id)?.url;
  if (url === undefined) throw invalid(`peers must contain this node, ${id}`);
  if (typeof dataDir !== 'string' || dataDir === '') throw invalid('dataDir must be the path of a directory');
  checkType('join', join, 'boolean');
  if (join && peers.length === 1) throw invalid('with join, peers must contain a node of the running cluster');
  checkType('cluster', cluster, 'string');
  checkProperties('machine', machine, ['apply', 'snapshot', 'restore'], 'function');
  if (Object.prototype.toString.call(machine.apply) !== '[object Function]')
    throw invalid('machine.apply must be synchronous');
  // A machine that was written for a preview build may use this name for something else.
  const isForPreviewBuild =
    machine.version !== undefined && !(Number.isSafeInteger(machine.version) && machine.version >= 1);
  const version = isForPreviewBuild ? 1 : (machine.version ?? 1);
  checkType('compareStates', compareStates, 'boolean');
  checkType('chooseLeader', chooseLeader, 'boolean');
  checkInteger('leaderPriority', leaderPriority, 0);
  checkProperties('codec', codec, ['encode', 'decode'], 'function');
  if (hasTls) checkProperties('tls', tls, ['certFile', 'keyFile', 'caFile'], 'string');
  if (logger !== undefined) checkProperties('logger', logger, ['debug', 'info', 'warn', 'error'], 'function');
  if (onFatal !== undefined) checkType('onFatal', onFatal, 'function');
  if (snapshotEvery !== undefined) checkInteger('snapshotEvery', snapshotEvery, 1);
  checkInteger('commandBytesMax', commandBytesMax, 1, 64 * mebibyte);
  checkInteger('electionMs', electionMs, 50, 60_000);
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

/** Checks the timeout and the signal, and that there are only these `others`. */
export function checkCallOptions(options: CallOptions, others: readonly string[] = []): void {
  if (!isObject(options as unknown) || 'aborted' in options)
    throw invalid('the options must be an object, such as { timeoutMs, signal }');
  for (const name of Object.keys(options)) {
    if (name === 'timeoutMs' || name === 'signal' || others.includes(name)) continue;
    throw invalid(`unknown option ${shown(name)}; there are ${[...others, 'timeoutMs', 'signal'].join(', ')}`);
  }
  const { timeoutMs, signal } = options;
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs > 0)) {
    throw invalid(`timeoutMs must be a number above 0, not ${shown(timeoutMs)}`);
  }
  if (signal !== undefined && typeof signal?.aborted !== 'boolean') throw invalid('signal must be an AbortSignal');
}

export function checkType(name: string, value: unknown, type: 'string' | 'boolean' | 'function'): void {
  if (typeof value !== type) throw invalid(`${name} must be a ${type}, not ${shown(value)}`);
}

function checkProperties(name: string, value: unknown, keys: readonly string[], type: 'string' | 'function'): void {
  if (!isObject(value)) throw invalid(`${name} must be an object with ${keys.join(', ')}`);
  for (const key of keys) {
    checkType(`${name}.${key}`, value[key], type);
    if (value[key] === '') throw invalid(`${name}.${key} must not be empty`);
  }
}

export function checkInteger(name: string, value: number, min: number, max?: number): void {
  if (Number.isSafeInteger(value) && value >= min && value <= (max ?? value)) return;
  throw invalid(
    `${name} must be an integer from ${min} ${max === undefined ? 'on' : `to ${max}`}, not ${shown(value)}`,
  );
}

export function checkId(id: unknown): string {
  if ((typeof id === 'string' || Number.isSafeInteger(id)) && /^\w[\w.:-]{0,127}$/.test(String(id))) return String(id);
  throw invalid(`an id must be an integer from 0 on, or up to 128 letters, digits and _.:- and not ${shown(id)}`);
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
    throw invalid(`invalid URL ${shown(text)}: ${messageOf(error)}`);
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
