import { etcdserverpb, services } from '@quorate/api';
import { urlsOf } from '../arguments.ts';
import { checkOptions } from '../check-options.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { type Caller, callPolicies } from '../connection/caller.ts';
import { knownOptions } from '../known-options.ts';
import { requireWellFormedFields } from '../well-formed.ts';
import { withJson } from '../with-json.ts';

const { MemberAdd, MemberList, MemberPromote, MemberRemove, MemberUpdate } = services.Cluster.methods;

/** A member of the cluster. */
export interface ClusterMember {
  readonly id: bigint;
  /** The name is empty until the member has started for the first time. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

function readMember({ id, name, peerUrls, clientUrls, isLearner }: etcdserverpb.Member): ClusterMember {
  return withJson({ id, name, peerUrls, clientUrls, isLearner });
}

/** Reads and changes the members of the cluster. */
export class ClusterCalls {
  private readonly caller: Caller;

  constructor(caller: Caller) {
    this.caller = caller;
  }

  async members(options: CallOptions & { readonly serializable?: boolean } = {}): Promise<ClusterMember[]> {
    checkOptions('members', options, knownOptions.members);
    const { serializable = false } = options;
    const policy = serializable ? callPolicies.localRead : callPolicies.read;
    const response = await this.caller.call(MemberList, { linearizable: !serializable }, policy, options);
    return response.members.map(readMember);
  }

  /** Adds a member, which you must then start. A learner receives the data, but votes only after `promote`. */
  async add(
    peerUrls: readonly string[],
    options: CallOptions & { readonly isLearner?: boolean } = {},
  ): Promise<ClusterMember> {
    checkOptions('add', options, knownOptions.addMember);
    const request = MemberAdd.request.create({
      peerUrls: urlsOf('the peer URLs', peerUrls),
      isLearner: options.isLearner,
    });
    requireWellFormedFields(request);
    const { member } = await this.caller.call(MemberAdd, request, callPolicies.write, options);
    return readMember(member ?? etcdserverpb.Member.create());
  }

  async remove(id: bigint, options?: CallOptions): Promise<void> {
    await this.caller.checkedCall(MemberRemove, { id }, callPolicies.write, options);
  }

  /** Changes the addresses at which the other members reach this member. */
  async update(id: bigint, peerUrls: readonly string[], options?: CallOptions): Promise<void> {
    await this.caller.checkedCall(
      MemberUpdate,
      { id, peerUrls: urlsOf('the peer URLs', peerUrls) },
      callPolicies.write,
      options,
    );
  }

  /** Makes a learner a voting member. */
  async promote(id: bigint, options?: CallOptions): Promise<void> {
    await this.caller.checkedCall(MemberPromote, { id }, callPolicies.write, options);
  }
}
