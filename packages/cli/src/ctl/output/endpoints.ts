import { etcdserverpb } from '@quorate/api';
import { humanBytes } from '@quorate/base';
import { goJson, messageJson } from '../../command-line/go-json.ts';
import { goQuote } from '../../command-line/go-text.ts';
import type { Rendering } from '../../command-line/output.ts';
import type { Table } from '../../command-line/table.ts';
import { headerFields } from './response.ts';

const { HashKVResponse, StatusResponse } = etcdserverpb;

export interface EndpointHealth {
  readonly endpoint: string;
  readonly isHealthy: boolean;
  readonly took: string;
  /** Is empty for a healthy endpoint. */
  readonly error: string;
}

/** What a member has answered. */
export interface Answer<Response> {
  readonly endpoint: string;
  readonly response: Response;
}

export function healthRendering(list: readonly EndpointHealth[], writeError: (line: string) => void): Rendering {
  return {
    simple: (out) => {
      for (const { endpoint, took, error } of list) {
        if (error === '') out.line(`${endpoint} is healthy: successfully committed proposal: took = ${took}`);
        else writeError(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
      }
    },
    fields: (out) => {
      for (const { endpoint, isHealthy, took, error } of list) {
        out.fields({ Endpoint: goQuote(endpoint), Health: isHealthy, Took: took, Error: error }).line();
      }
    },
    json: () =>
      goJson(
        list.map(({ endpoint, isHealthy: health, took, error }) => ({
          endpoint,
          health,
          took,
          error: error || undefined,
        })),
      ),
    table: () => ({
      columns: ['endpoint', 'health', 'took', 'error'],
      rows: list.map(({ endpoint, isHealthy, took, error }) => [endpoint, String(isHealthy), took, error]),
    }),
  };
}

export function statusRendering(list: readonly Answer<etcdserverpb.StatusResponse>[], isHex: boolean): Rendering {
  const table = statusTable(list);
  return {
    simple: (out) => {
      for (const row of table.rows) out.line(row.join(', '));
    },
    fields: (out) => {
      for (const { endpoint, response } of list) {
        headerFields(out, response, isHex);
        out.line(`"Version" : ${goQuote(response.version)}`);
        out.line(`"StorageVersion" : ${goQuote(response.storageVersion)}`);
        out.line(`"DBSize" : ${response.dbSize}`).line(`"DBSizeInUse" : ${response.dbSizeInUse}`);
        out.line(`"DBSizeQuota" : ${response.dbSizeQuota}`).line(`"Leader" : ${response.leader}`);
        out.line(`"IsLearner" : ${response.isLearner}`).line(`"RaftIndex" : ${response.raftIndex}`);
        out.line(`"RaftAppliedIndex" : ${response.raftAppliedIndex}`).line(`"Errors" : [${response.errors.join(' ')}]`);
        out.line(`"Endpoint" : ${goQuote(endpoint)}`);
        out.line(`"DowngradeTargetVersion" : ${goQuote(response.downgradeInfo?.targetVersion ?? '')}`);
        out.line(`"DowngradeEnabled" : ${response.downgradeInfo?.enabled ?? false}`).line();
      }
    },
    json: () =>
      goJson(
        list.map(({ endpoint, response }) => ({ Endpoint: endpoint, Status: messageJson(StatusResponse, response) })),
      ),
    table: () => table,
  };
}

function statusTable(list: readonly Answer<etcdserverpb.StatusResponse>[]): Table {
  return {
    columns: [
      ...['endpoint', 'ID', 'version', 'storage version', 'db size', 'in use', 'percentage not in use', 'quota'],
      ...['is leader', 'is learner', 'raft term', 'raft index', 'raft applied index', 'errors'],
      ...['downgrade target version', 'downgrade enabled'],
    ],
    rows: list.map(({ endpoint, response }) => {
      const { header, dbSize, dbSizeInUse, leader, downgradeInfo } = response;
      return [
        endpoint,
        (header?.memberId ?? 0n).toString(16),
        response.version,
        response.storageVersion,
        humanBytes(dbSize),
        humanBytes(dbSizeInUse),
        `${dbSize === 0 ? 0 : 100 - Math.floor((dbSizeInUse * 100) / dbSize)}%`,
        humanBytes(response.dbSizeQuota),
        String(leader === header?.memberId),
        String(response.isLearner),
        String(response.raftTerm),
        String(response.raftIndex),
        String(response.raftAppliedIndex),
        response.errors.join(', '),
        downgradeInfo?.targetVersion ?? '',
        String(downgradeInfo?.enabled ?? false),
      ];
    }),
  };
}

export function hashRendering(list: readonly Answer<etcdserverpb.HashKVResponse>[], isHex: boolean): Rendering {
  const rows = list.map(({ endpoint, response }) => [endpoint, String(response.hash), String(response.hashRevision)]);
  return {
    simple: (out) => {
      for (const row of rows) out.line(row.join(', '));
    },
    fields: (out) => {
      for (const { endpoint, response } of list) {
        headerFields(out, response, isHex);
        out.fields({ Endpoint: goQuote(endpoint), Hash: response.hash, HashRevision: response.hashRevision }).line();
      }
    },
    json: () =>
      goJson(
        list.map(({ endpoint, response }) => ({ Endpoint: endpoint, HashKV: messageJson(HashKVResponse, response) })),
      ),
    table: () => ({ columns: ['endpoint', 'hash', 'hash_revision'], rows }),
  };
}
