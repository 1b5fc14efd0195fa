import { type Finding, groupsOf, type Step, step } from '../finding.ts';
import { hasAutopilot, metricsOf } from '../observations.ts';
import type { Context } from './context.ts';
import { successors } from './data.ts';

/** A follower with a longer delay misses the default heartbeats. A slow leader is always a warning. */
const warningMs = 100;

/** Reports the members that Quorate has found to be much slower than the others. */
export function checkSpeed(context: Context): Finding[] {
  const { view } = context;
  const reported = view.responders.flatMap(({ now }) => metricsOf(now)?.slowMembers ?? []);
  const slowIds = reported.map(({ id }) => id);
  return groupsOf(reported, ({ id }) => id).map((reports) => {
    const [{ id }] = reports;
    const causes = groupsOf(reports, ({ cause }) => cause).map(([first]) => first);
    const isLeader = id === view.leader?.now.id;
    const name = `${isLeader ? 'The leader ' : ''}${view.nameOf(id)}`;
    return {
      code: 'member-slow',
      severity: isLeader || causes.some(({ delayMs }) => delayMs > warningMs) ? 'warning' : 'note',
      summary: `${name} is much slower than the other members: ${causes.map(({ text }) => text).join('; ')}.`,
      members: [id],
      steps: [...causes.map(({ advice }) => step(advice)), ...(isLeader ? leaderSteps(context, slowIds) : [])],
    };
  });
}

function leaderSteps(context: Context, slowIds: readonly bigint[]): Step[] {
  const { view, command } = context;
  const successor = successors(context).find(({ now }) => metricsOf(now) !== undefined && !slowIds.includes(now.id));
  if (view.leader === undefined || successor === undefined) return [];
  if (hasAutopilot(view.leader)) return [step('The autopilot transfers the leadership if another voter is better.')];
  const move = command([view.leader.endpoint], `move-leader ${successor.now.id.toString(16)}`);
  return [step(`Until then, let ${view.nameOf(successor.now.id)} lead:`, move)];
}
