import { useComputed } from '@preact/signals';
import { messageTypeName } from '@quorate/raft';
import { allMembers, coveredAt, isPlainHeartbeat } from '../../model/queries.ts';
import type { Flight, Frame, NodeView } from '../../model/views.ts';
import { nameOf } from '../../model/words.ts';
import { useAddress, useMarked, usePlayer } from '../state/context.ts';
import { useCard } from './controls.tsx';
import { VoterTags } from './voters.tsx';

/** All lengths are percent of the diagram. */
interface Point {
  readonly x: number;
  readonly y: number;
}

/** A message begins and ends this far from the centre of a node. */
const nodeRadius = 14;
const labelHeight = 5.5;
/** The diagram shows no more messages on one link, because they would cover the others. */
const flightsPerLinkMax = 4;

function placesOf({ nodes }: Frame): Map<number, Point> {
  const radius = nodes.length === 1 ? 0 : 38;
  // A triangle is not as high as its circle.
  const lowered = nodes.length === 3 ? 9 : 1;
  return new Map(
    nodes.map(({ id }, i) => {
      const angle = (2 * Math.PI * i) / nodes.length;
      return [id, { x: 50 + radius * Math.sin(angle), y: 50 + lowered - radius * Math.cos(angle) }];
    }),
  );
}

const styleAt = ({ x, y }: Point) => ({ left: `${x}%`, top: `${y}%` });

function roleOf({ id, raft, disk }: NodeView, removed: readonly number[]): string {
  if (raft === undefined) return removed.includes(id) ? 'removed' : disk.term === 0 ? 'off' : 'down';
  if (raft.role !== 'follower') return raft.role;
  if (raft.members.learners.includes(id)) return 'learner';
  if (allMembers(raft.members).includes(id)) return 'follower';
  return removed.includes(id) ? 'removed' : 'starting';
}

function NodeButton({ node, place, role }: { readonly node: NodeView; readonly place: Point; readonly role: string }) {
  const player = usePlayer();
  const marked = useMarked();
  const { id, raft, disk, isDiskStalled } = node;
  const { term, vote } = raft ?? disk;
  const hasTimer = raft !== undefined && ['follower', 'candidate', 'pre-candidate'].includes(role);
  return (
    <button
      type="button"
      class={`node ${role}`}
      style={styleAt(place)}
      aria-pressed={player.node.value === id}
      data-marked={marked(nameOf(id))}
      onClick={() => player.select(id)}
    >
      <strong>{nameOf(id)}</strong> <span class="role">{role}</span> <span>term {term}</span>{' '}
      <span>{vote === 0 ? 'no vote' : `vote ${nameOf(vote)}`}</span>{' '}
      <span class={hasTimer ? 'timer' : 'timer unused'}>
        {hasTimer && <span style={{ width: `${100 * Math.min(1, raft.elapsedTicks / raft.timeoutTicks)}%` }} />}
      </span>
      <VoterTags id={id} />
      {isDiskStalled && <span class="stalled">disk stalled</span>}
    </button>
  );
}

/** The two directions of a link use different sides of it. */
function placeOfFlight(from: Point, to: Point, covered: number): Point {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy) || 1;
  const margin = Math.min(nodeRadius + length / 10, length * 0.4);
  const along = (margin + covered * (length - 2 * margin)) / length;
  const aside = 2.5 / length;
  return { x: from.x + dx * along - dy * aside, y: from.y + dy * along + dx * aside };
}

interface Label extends Point {
  readonly width: number;
}

/** Moves a message up or down until it covers no earlier one, if there is such a place near its link. */
function beside(earlier: readonly Label[], label: Label): Label {
  const covers = (y: number) =>
    earlier.some(
      (other) =>
        Math.abs(other.x - label.x) < (other.width + label.width) / 2 && Math.abs(other.y - y) < labelHeight * 0.99,
    );
  const y = [0, 1, -1, 2, -2].map((rows) => label.y + rows * labelHeight).find((candidate) => !covers(candidate));
  return { ...label, y: y ?? label.y };
}

const shortTypeOf = ({ message }: Flight) => messageTypeName(message.type).replace('Msg', '');

interface FlightProps {
  readonly flight: Flight;
  readonly place: Point;
  /** The direction in radians. */
  readonly angle: number;
}

function FlightButton({ flight, place, angle }: FlightProps) {
  const player = usePlayer();
  const marked = useMarked();
  const { id, message } = flight;
  const type = shortTypeOf(flight);
  const isSmall = isPlainHeartbeat(message);
  const select = () => {
    player.message.value = id;
    player.setInspector(true);
    void player.pause();
  };
  // A moving button is hard to click, so the press already selects it.
  return (
    <button
      type="button"
      class={`flight${isSmall ? ' heartbeat' : ''}${message.reject ? ' rejection' : ''}${type.endsWith('Resp') ? ' response' : ''}`}
      style={styleAt(place)}
      aria-pressed={player.message.value === id}
      aria-label={`${type} from ${nameOf(message.from)} to ${nameOf(message.to)}`}
      data-marked={isSmall ? undefined : marked(messageTypeName(message.type))}
      onPointerDown={select}
      onClick={select}
    >
      {!isSmall && type}
      {!isSmall && <span class="direction" style={{ rotate: `${angle}rad` }} />}
    </button>
  );
}

function Flights() {
  const { player, prefersNoMotion } = useAddress();
  const frame = player.frame.value;
  const places = placesOf(frame);
  const onLink = new Map<string, number>();
  const labels: Label[] = [];
  return (
    <>
      {frame.around.flights.map((flight) => {
        const { from, to } = flight.message;
        const [start, end] = [from, to].map((id) => places.get(Number(id)));
        const others = onLink.get(`${from} ${to}`) ?? 0;
        if (start === undefined || end === undefined || others === flightsPerLinkMax) return undefined;
        const covered = prefersNoMotion ? 0.5 : coveredAt(flight, player.atMs.value);
        const width = isPlainHeartbeat(flight.message) ? 3 : 7 + 1.9 * shortTypeOf(flight).length;
        const label = beside(labels, { ...placeOfFlight(start, end, covered), width });
        labels.push(label);
        onLink.set(`${from} ${to}`, others + 1);
        return (
          <FlightButton
            key={flight.id}
            flight={flight}
            place={label}
            angle={Math.atan2(end.y - start.y, end.x - start.x)}
          />
        );
      })}
    </>
  );
}

function Links() {
  const player = usePlayer();
  // The lines depend only on the nodes and the partition.
  void useComputed(() => `${player.frame.value.nodes.map(({ id }) => id)} ${player.frame.value.around.cutOff}`).value;
  const frame = player.frame.peek();
  const places = [...placesOf(frame)];
  const isCutOff = (id: number) => frame.around.cutOff.includes(id);
  return (
    <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      {places.flatMap(([one, from], i) =>
        places
          .slice(i + 1)
          .map(([other, to]) => (
            <line
              key={`${one} ${other}`}
              class={isCutOff(one) === isCutOff(other) ? '' : 'cut'}
              x1={from.x}
              y1={from.y}
              x2={to.x}
              y2={to.y}
            />
          )),
      )}
    </svg>
  );
}

export function Diagram() {
  const frame = usePlayer().frame.value;
  const { cutOff, removed } = frame.around;
  const places = placesOf(frame);
  return (
    <section {...useCard('diagram')} aria-label="Nodes and messages">
      <div class={frame.nodes.length > 3 ? 'diagram' : 'diagram few'}>
        <Links />
        {frame.nodes.map((node) => (
          <NodeButton key={node.id} node={node} place={places.get(node.id) as Point} role={roleOf(node, removed)} />
        ))}
        <Flights />
      </div>
      <ul class="legend" aria-hidden="true">
        <li>
          <span class="dot" />
          heartbeat
        </li>
        <li>
          <span class="dot response" />
          its response
        </li>
      </ul>
      {cutOff.length > 0 && <p class="problem partition">Cut off: {cutOff.map(nameOf).join(' ')}</p>}
    </section>
  );
}
