import { restartCode } from '@quorate/autopilot';
import { findDamage, hasCode } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { withAdvice } from '@quorate/recovery';
import { parseMemberUrl } from '@quorate/text-formats';
import type { MemberConfig } from '../config/config.ts';
import { damagesMax, damagesWithinMs } from '../healing/damage-reports.ts';
import { MemberFailure } from './member-failure.ts';
import { insideOf, withInside } from './member-inside.ts';
import type { RunningMember, StartOptions, StopOptions } from './running-member.ts';

type Start = (config: MemberConfig, options: StartOptions) => Promise<RunningMember>;

const afterFailure = (config: MemberConfig): MemberConfig => ({
  ...config,
  autopilot: config.autopilot && { ...config.autopilot, hasRun: true },
  forceNewCluster: false,
});

/**
 * Starts a member, and starts it again in this process whenever it needs a repair. The result always stands for the
 * current one. A member that must not start again ends as {@link MemberFailure} describes.
 */
export async function superviseMember(
  start: Start,
  config: MemberConfig,
  options: StartOptions,
): Promise<RunningMember> {
  const stopping = new AbortController();
  let current: RunningMember;
  let starting: Promise<RunningMember>;
  let isReady = false;
  let restarting: Promise<void> | undefined;
  const failure = new MemberFailure({ clock: new NodeClock(), logger: options.logger, onFatal: options.onFatal });
  const close = () =>
    current.stop({ graceful: false }).catch((error: unknown) => {
      options.logger.warn('failed to close what was open', { error: String(error) });
    });
  const fail = (error: unknown) => {
    if (options.ownsProcess === true) failure.reportAtOnce(error);
    // A start that rejects has closed everything.
    else failure.end(error, () => starting.then(close));
  };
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
    get isLeader() {
      return current.isLeader;
    },
    ...withInside(() => insideOf(current)),
    async stop(how?: StopOptions) {
      stopping.abort();
      // The program gets the error of a failed member through `onFatal`.
      if (failure.reported !== undefined && options.ownsProcess !== true) return failure.reported;
      await (restarting ?? current.stop(how)).finally(() => failure.reported);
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
    if (!hasCode(error, restartCode)) fail(error);
    else if (isReady && !stopping.signal.aborted) {
      const final = finalErrorOf(error);
      if (final === undefined) restarting = restart();
      else fail(final);
    }
  };
  const startUntilReady = async (settings: MemberConfig, signal: AbortSignal | undefined, then: () => void) => {
    const onReady = (member: RunningMember) => {
      [current, isReady, restarting] = [member, true, undefined];
      then();
    };
    for (let next = settings; ; next = afterFailure(next)) {
      try {
        starting = start(next, { ...options, signal, onFatal, onReady });
        return await starting;
      } catch (error) {
        const final = finalErrorOf(error);
        if (final !== undefined) throw final;
      }
    }
  };
  const restart = async () => {
    isReady = false;
    await close();
    // Clients know the ports that were bound for port 0.
    const listenClientUrls = current.clientUrls.map(parseMemberUrl);
    try {
      const member = await startUntilReady(afterFailure({ ...config, listenClientUrls }), stopping.signal, () => {});
      if (stopping.signal.aborted) await member.stop();
    } catch (error) {
      if (!stopping.signal.aborted) fail(error);
    }
  };
  try {
    await startUntilReady(config, options.signal, () => options.onReady?.(supervised));
  } catch (error) {
    await failure.reported;
    throw error;
  }
  return supervised;
}
