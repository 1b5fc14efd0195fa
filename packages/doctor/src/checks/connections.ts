import { holdersOf, memberUpdateWords, placeholderUrl } from '@quorate/text-formats';
import type { ClusterView, ViewedMember } from '../cluster-view.ts';
import { type Result, type Step, step } from '../finding.ts';
import { type Connection, metricsOf } from '../observations.ts';
import { advertisedUrlsOf, correctionSteps } from './addresses.ts';
import { type Context, failuresOf, skippedFor } from './context.ts';

const swapText =
  'Stop those members, give each its own data directory, and start them. That loses nothing, but the cluster pauses if they are a majority.';

/** Reports running members that do not reach each other. The cluster may serve all the same, until the next failure. */
export function checkConnections(context: Context): Result[] {
  const { view, observations } = context;
  const { failing, unwatched } = observations.connections;
  const skipped = skippedFor(context, 'connections', [...failuresOf(view, 'metrics'), ...unwatched]);
  // Another finding reports a member that has stopped meanwhile.
  const targets = view.members.filter(
    ({ id, presence }) => (presence === 'responds' || presence === 'connected') && failing.some(({ to }) => to === id),
  );
  if (targets.length === 0) return skipped;
  const sourcesOf = (id: bigint) => failing.filter(({ to }) => to === id).map(({ from }) => from);
  const pairs = targets.map(({ id, peerUrls }) => {
    const verb = sourcesOf(id).length === 1 ? 'does' : 'do';
    return `${view.namesOf(sourcesOf(id))} ${verb} not reach ${view.nameOf(id)} at ${peerUrls.join(', ')}`;
  });
  const unreached = targets.filter(({ id }) => !isReached(view, failing, id));
  const urls = targets.flatMap(({ peerUrls }) => peerUrls).join(', ');
  return [
    {
      code: 'peers-not-connected',
      severity: 'warning',
      summary: `The next failure or restart may stop the cluster: ${pairs.join('; ')}.`,
      members: [...new Set(targets.flatMap(({ id }) => [id, ...sourcesOf(id)]))],
      steps: [
        ...swapSteps(context, unreached),
        ...unreached.flatMap((member) => updateSteps(context, member)),
        step(`If the URLs are right, check --listen-peer-urls, the network and the peer certificates for ${urls}.`),
      ],
    },
    ...skipped,
  ];
}

/** A listed URL that works for one peer is not wrong. */
function isReached(view: ClusterView, failing: readonly Connection[], id: bigint): boolean {
  const peers = view.responders.filter(({ now }) => now.id !== id && metricsOf(now) !== undefined);
  return peers.some(({ now }) => !failing.some(({ from, to }) => from === now.id && to === id));
}

/**
 * Returns the other member at whose listed URL this member runs. The id comes from the data directory, and the URLs
 * from the flags.
 */
function ownerOfAddress(view: ClusterView, id: bigint): ViewedMember | undefined {
  return holdersOf(advertisedUrlsOf(view, id) ?? [], id, view.members)[0];
}

function swapSteps(context: Context, unreached: readonly ViewedMember[]): Step[] {
  const { view } = context;
  const misplaced = unreached.filter(({ id }) => ownerOfAddress(view, id) !== undefined);
  if (misplaced.length > 0) {
    const details = misplaced.map(
      ({ id, peerUrls }) => `The directory that runs at ${advertisedUrlsOf(view, id)} belongs to ${peerUrls}.`,
    );
    return [{ ...step(`The data directories are swapped. ${swapText}`), details }, ...keepSteps(context, misplaced)];
  }
  const unknown = unreached.filter(({ id }) => advertisedUrlsOf(view, id) === undefined).map(({ id }) => id);
  if (unknown.length < 2) return [];
  const condition = `If ${view.namesOf(unknown)} have each other's URLs in --initial-advertise-peer-urls`;
  return [step(`${condition}, their data directories are swapped. ${swapText}`)];
}

/** The member list rejects a URL that another member has, so those members first get placeholders. */
function keepSteps({ view, command }: Context, misplaced: readonly ViewedMember[]): Step[] {
  if (view.isDown) return [];
  const ids = misplaced.map(({ id }) => id);
  const holders = new Set(ids.flatMap((id) => holdersOf(advertisedUrlsOf(view, id) ?? [], id, view.members)));
  const updates = [
    ...[...holders].map(({ id }) => memberUpdateWords(id, [placeholderUrl(id)])),
    ...ids.map((id) => memberUpdateWords(id, advertisedUrlsOf(view, id))),
  ];
  const commands = updates.map((words) => command(view.endpointsWithout(...ids), words));
  return [step('Or, if the members should keep their new addresses, run these commands in order:', ...commands)];
}

function updateSteps(context: Context, member: ViewedMember): Step[] {
  const { view } = context;
  const { id, peerUrls } = member;
  const advertised = advertisedUrlsOf(view, id);
  if (ownerOfAddress(view, id) !== undefined || advertised?.every((url) => peerUrls.includes(url)) === true) return [];
  return correctionSteps(context, member, advertised);
}
