import type { HttpResponse } from './http-client.ts';

/**
 * These headers may differ: times, connection headers, and the length of JSON, in which etcd sometimes writes spaces.
 */
const connectionHeaders = new Set(['date', 'connection', 'keep-alive', 'content-length', 'transfer-encoding']);

/** The values of these fields may differ anywhere. The storage version rises some time after the start. */
const serverFields = [
  'cluster_id',
  'member_id',
  'raft_term',
  'leader',
  'raftIndex',
  'raftTerm',
  'raftAppliedIndex',
  'dbSize',
  'dbSizeInUse',
  'storage',
  'storageVersion',
];

export interface ShowOptions {
  /** Other fields whose values may differ. */
  readonly masked?: readonly string[];
  /** Ignores the text of an error, which comes from a library; its code is compared. */
  readonly anyMessage?: boolean;
  /** Compares the CORS headers too. Without `--cors`, only etcd sends them, because only etcd allows all origins. */
  readonly showsCors?: boolean;
  /** Converts a body that is not JSON to the text that must be equal. */
  readonly showBody?: (body: string) => string;
}

/** Sorts the lines, because health checks are listed in the order in which they end. */
export function sortedLines(body: string): string {
  return body.split('\n').sort().join('\n');
}

/** Formats a response for the comparison. */
export function formatResponse(response: HttpResponse, options: ShowOptions = {}): string {
  const headers = Object.entries(response.headers)
    .map(([name, value]) => [name.toLowerCase(), value] as const)
    .filter(([name]) => !connectionHeaders.has(name))
    .filter(([name]) => options.showsCors === true || !name.startsWith('access-control-'))
    .map(([name, value]) => `${name}: ${value}`)
    .sort();
  return [String(response.status), ...headers, '', showBody(response.body, options), ''].join('\n');
}

export function showBody(body: string, options: ShowOptions = {}): string {
  if (options.showBody !== undefined) return options.showBody(body);
  const lines = body.split('\n').map((line) => showLine(line, options));
  return lines.join('\n');
}

function showLine(line: string, options: ShowOptions): string {
  if (!line.startsWith('{')) return line;
  try {
    return JSON.stringify(mask(JSON.parse(line), options), null, 1);
  } catch {
    // The line is not JSON and is compared unchanged.
    return line;
  }
}

function mask(value: unknown, options: ShowOptions): unknown {
  if (Array.isArray(value)) return value.map((item) => mask(item, options));
  if (typeof value !== 'object' || value === null) return value;
  const out: Record<string, unknown> = {};
  for (const [name, item] of Object.entries(value)) {
    const isServerField = serverFields.includes(name) || options.masked?.includes(name) === true;
    const isAnyText = name === 'message' && options.anyMessage === true;
    out[name] = isServerField || isAnyText ? `<${typeof item}>` : mask(item, options);
  }
  return out;
}
