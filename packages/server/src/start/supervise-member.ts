import { restartCode } from '@quorate/autopilot';
import { findDamage, hasCode } from '@quorate/base';
import { withAdvice } from '@quorate/recovery';
import { parseMemberUrl } from '@quorate/text-formats';
import type { MemberConfig } from '../config/config.ts';
import { damagesMax, damagesWithinMs } from '../healing/damage-reports.ts';
import type { RunningMember, StartOptions, StopOptions } from './running-member.ts';

type Start = (config: MemberConfig, options: StartOptions) => Promise<RunningMember>;

const afterFailure = (config: MemberConfig): MemberConfig => ({
  ...config,
  autopilot: config.autopilot && { ...config.autopilot, hasRun: true },
  forceNewCluster: false,
});

/**
 * Starts a member, and starts it again in this process whenever it needs a repair. The result always stands for the
 * current one.
 */
export async function superviseMember(
  start: Start,
  config: MemberConfig,
  options: StartOptions,
): Promise<RunningMember> {
  const stopping = new AbortController();
  let current: RunningMember;
  let isReady = false;
  let restarting: Promise<void> | undefined;
  const supervised: RunningMember = {
    get memberId() {
      return current.memberId;
    },
    get clusterId() {
      return current.clusterId;
    },
    get clientUrls() {
      return current.clientUrls;
    },
    get member() {
      return current.member;
    },
    async stop(how?: StopOptions) {
      stopping.abort();
      await (restarting ?? current.stop(how));
    },
  };
  let damagesMs: number[] = [];
  /** Returns the error that ends the member, if it must not start again. */
  const finalErrorOf = (error: unknown): unknown => {
    if (!hasCode(error, restartCode)) return error;
    const { cause, message } = error as Error;
    // The autopilot has its own limits for the damage that it has marked.
    if (findDamage(error)?.place !== 'database' || !hasCode(cause, 'bbolt/corrupt')) return undefined;
    damagesMs = [...damagesMs.filter((timeMs) => performance.now() - timeMs < damagesWithinMs), performance.now()];
    if (damagesMs.length > damagesMax) return withAdvice(cause);
    options.logger.warn('starting again to heal the database', { error: message });
    return undefined;
  };
  const onFatal = (error: unknown) => {
    if (!hasCode(error, restartCode)) options.onFatal(error);
    else if (isReady && !stopping.signal.aborted) {
      const final = finalErrorOf(error);
      if (final === undefined) restarting = restart();
      else options.onFatal(final);
    }
  };
  const startUntilReady = async (settings: MemberConfig, signal: AbortSignal | undefined, then: () => void) => {
    const onReady = (member: RunningMember) => {
      [current, isReady, restarting] = [member, true, undefined];
      then();
    };
    for (let next = settings; ; next = afterFailure(next)) {
      try {
        return await start(next, { ...options, signal, onFatal, onReady });
      } catch (error) {
        const final = finalErrorOf(error);
        if (final !== undefined) throw final;
      }
    }
  };
  const restart = async () => {
    isReady = false;
    await current.stop({ graceful: false }).catch((error: unknown) => {
      options.logger.warn('failed to close what was open', { error: String(error) });
    });
    // Clients know the ports that were bound for port 0.
    const listenClientUrls = current.clientUrls.map(parseMemberUrl);
    try {
      const member = await startUntilReady(afterFailure({ ...config, listenClientUrls }), stopping.signal, () => {});
      if (stopping.signal.aborted) await member.stop();
    } catch (error) {
      if (!stopping.signal.aborted) options.onFatal(error);
    }
  };
  await startUntilReady(config, options.signal, () => options.onReady?.(supervised));
  return supervised;
}
