// The messages of the JSON gateway, with the fields that the page uses. 64-bit numbers are strings, bytes are base64,
// and zero values are left out.

import type { LoadRequest, LoadResponse, SizesRequest, SizesResponse } from '@quorate/api';

export interface Header {
  readonly cluster_id?: string;
  readonly member_id?: string;
  readonly revision?: string;
  readonly raft_term?: string;
}

export interface WireKeyValue {
  readonly key?: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
  readonly version?: string;
  readonly lease?: string;
}

export interface RangeResponse {
  readonly header?: Header;
  readonly kvs?: readonly WireKeyValue[];
  readonly more?: boolean;
  readonly count?: string;
}

export interface TxnResponse {
  readonly header?: Header;
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: RangeResponse;
    readonly response_delete_range?: { readonly deleted?: string };
  }[];
}

export interface WatchResponse {
  readonly header?: Header;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compact_revision?: string;
  readonly cancel_reason?: string;
  readonly events?: readonly {
    readonly type?: 'DELETE';
    readonly kv?: WireKeyValue;
    readonly prev_kv?: WireKeyValue;
  }[];
}

export interface StatusResponse {
  readonly header?: Header;
  readonly version?: string;
  readonly dbSize?: string;
  readonly dbSizeInUse?: string;
  readonly dbSizeQuota?: string;
  readonly leader?: string;
  readonly raftIndex?: string;
  readonly raftTerm?: string;
  readonly raftAppliedIndex?: string;
  readonly downgradeInfo?: { readonly enabled?: boolean; readonly targetVersion?: string };
  readonly errors?: readonly string[];
  readonly isLearner?: boolean;
}

export interface Member {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs?: readonly string[];
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
}

export interface LeaseTimeToLive {
  readonly ID?: string;
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

export interface Permission {
  readonly permType?: 'WRITE' | 'READWRITE';
  readonly key?: string;
  readonly range_end?: string;
}

/** The requests and responses by the path after `/v3/`. */
export interface Calls {
  'kv/range': [
    request: {
      key: string;
      range_end?: string;
      limit?: number;
      revision?: number;
      keys_only?: boolean;
      count_only?: boolean;
      serializable?: boolean;
      sort_order?: 'ASCEND';
      sort_target?: 'CREATE';
    },
    response: RangeResponse,
  ];
  'kv/txn': [
    request: { compare?: readonly object[]; success?: readonly object[]; failure?: readonly object[] },
    response: TxnResponse,
  ];
  'kv/compaction': [request: { revision: number; physical?: boolean }, response: object];
  'lease/grant': [request: { TTL: number; ID?: string }, response: { readonly ID?: string; readonly TTL?: string }];
  'lease/revoke': [request: { ID: string }, response: object];
  'lease/timetolive': [request: { ID: string; keys?: boolean }, response: LeaseTimeToLive];
  'lease/leases': [request: object, response: { readonly leases?: readonly { readonly ID?: string }[] }];
  'cluster/member/list': [
    request: object,
    response: { readonly header?: Header; readonly members?: readonly Member[] },
  ];
  'cluster/member/add': [
    request: { peerURLs: readonly string[]; isLearner?: boolean },
    response: { readonly member?: Member },
  ];
  'cluster/member/remove': [request: { ID: string }, response: object];
  'cluster/member/promote': [request: { ID: string }, response: object];
  'maintenance/alarm': [
    request: { action: 'GET' } | { action: 'DEACTIVATE'; memberID: string; alarm: string },
    response: { readonly alarms?: readonly { readonly memberID?: string; readonly alarm?: string | number }[] },
  ];
  'maintenance/status': [request: object, response: StatusResponse];
  'maintenance/defragment': [request: object, response: object];
  'maintenance/transfer-leadership': [request: { targetID: string }, response: object];
  'quorate/load': [request: LoadRequest, response: LoadResponse];
  'quorate/sizes': [request: SizesRequest, response: SizesResponse];
  'auth/status': [request: object, response: { readonly enabled?: boolean }];
  'auth/authenticate': [request: { name: string; password: string }, response: { readonly token?: string }];
  'auth/user/list': [request: object, response: { readonly users?: readonly string[] }];
  'auth/user/get': [request: { name: string }, response: { readonly roles?: readonly string[] }];
  'auth/user/add': [request: { name: string; password: string }, response: object];
  'auth/user/delete': [request: { name: string }, response: object];
  'auth/user/grant': [request: { user: string; role: string }, response: object];
  'auth/user/revoke': [request: { name: string; role: string }, response: object];
  'auth/role/list': [request: object, response: { readonly roles?: readonly string[] }];
  'auth/role/get': [request: { role: string }, response: { readonly perm?: readonly Permission[] }];
  'auth/role/add': [request: { name: string }, response: object];
  'auth/role/delete': [request: { role: string }, response: object];
  'auth/role/grant': [
    request: { name: string; perm: { permType: string; key: string; range_end?: string } },
    response: object,
  ];
  'auth/role/revoke': [request: { role: string; key: string; range_end?: string }, response: object];
}

export type CallPath = keyof Calls;
