import { etcdserverpb, services } from '@quorate/api';
import { CodedError } from '@quorate/base';
import { planRecovery } from '@quorate/recovery';
import { chance } from '@quorate/simulated-io';
import { MemberRecovery, type MemberRecoveryDeps, type MemberRecoveryOptions } from 'quorate/parts';
import { RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { PilotedCluster } from './piloted-cluster.ts';

const { MemberAdd, MemberRemove } = services.Cluster.methods;
const refusedCode = 'operator/refused';

/** Runs `quorate recover` on a stopped node until it has succeeded. The machine may lose its power at any step. */
export async function runRecover(
  piloted: PilotedCluster,
  node: SimulatedNode,
  options: MemberRecoveryOptions = {},
): Promise<void> {
  const { cluster, random } = piloted;
  const probe: MemberRecoveryDeps['probe'] = async (url) =>
    cluster.nodes.some((one) => one.url === url && one !== node && one.isAlive) ? 'accepted' : 'refused';
  const withMembership: MemberRecoveryDeps['withMembership'] = (target, use) => use(membershipOf(piloted, target));
  for (let isDone = false; !isDone;) {
    node.disk.plannedFaults.length = 0;
    if (chance(random, 0.5)) piloted.crashAtDisk(node, 60, 'quorate.recovery.tmp');
    await node.runTool(async (deps, config) => {
      const recovery = new MemberRecovery({ ...deps, probe, withMembership }, config, options);
      const findings = await recovery.examine();
      const verdict = planRecovery(findings);
      cluster.trace.add(node.name, `recover: ${verdict.kind === 'plan' ? verdict.summary : verdict.reason}`);
      try {
        if (verdict.kind === 'plan') await recovery.carryOut(findings, verdict);
        isDone = verdict.kind !== 'refused';
      } catch (error) {
        if (!(error instanceof CodedError) || error.code !== refusedCode) throw error;
      }
    });
    const mode = chance(random, 0.5) ? 'synced' : 'torn';
    // A crashed tool that ignores the failed read would otherwise continue on the restarted disk, and lock its files.
    await cluster.scheduler.delay(200);
    node.recover(mode);
  }
  node.disk.plannedFaults.length = 0;
}

function membershipOf({ cluster }: PilotedCluster, { clientUrls }: { readonly clientUrls: readonly string[] }) {
  const rpc = new RpcClient('operator', cluster.network);
  const server = cluster.nodes.find(({ clientUrl }) => clientUrl === clientUrls[0]);
  const refuse = () => new CodedError(refusedCode, 'the cluster has not changed its members');
  return {
    async remove(id: bigint) {
      const outcome = server && (await rpc.call(server, MemberRemove, { id }, { timeoutMs: 2_000 }));
      if (outcome?.kind !== 'ok') throw refuse();
    },
    async add(peerUrls: readonly string[], isLearner: boolean) {
      const request = etcdserverpb.MemberAddRequest.create({ peerUrls: [...peerUrls], isLearner });
      const outcome = server && (await rpc.call(server, MemberAdd, request, { timeoutMs: 2_000 }));
      if (outcome?.kind !== 'ok' || outcome.response.member === undefined) throw refuse();
      return outcome.response.member;
    },
  };
}
