import { type ClientRow, othersName } from '@quorate/api';
import { boundedText } from '@quorate/base';
import { hostWithoutPort } from '@quorate/gateway';
import { type Call, localPeer, type Peer } from '@quorate/transport';
import { type Access, tokenOf } from '../auth/access.ts';
import { addressOf } from '../calls/call-address.ts';
import { sumOf, Tally } from './tally.ts';

/** Light requests may fill only half of the table, so that it has space for a client with few large requests. */
export const clientsMax = 2048;
/**
 * A connection without a user or a certificate has its own row from this call on, or from its first stream. Before that
 * it counts for its host, so that a script that starts etcdctl again and again is one client.
 */
export const ownRowCalls = 10;
/** The programs of one user or host have separate rows. Above this number, the others share a row without an agent. */
export const agentsMax = 4;
export const nameLengthMax = 128;

export class Client extends Tally {
  readonly name: string;
  readonly address: string;
  readonly agent: string;

  constructor(name: string, address: string, agent: string) {
    super();
    this.name = name;
    this.address = address;
    this.agent = agent;
  }
}

/** Remembers the client of a connection's last call. */
interface Connection {
  readonly peer: Peer;
  calls: number;
  token: string | undefined;
  client: Client | undefined;
}

/** Finds the client of a call: its user, the name in its certificate, or its address, and its program. */
export class ClientTable {
  private readonly access: Pick<Access, 'isAuthEnabled' | 'userOf'>;
  private readonly byName = new Map<string, readonly Client[]>();
  private size = 0;
  private readonly others = new Client(othersName, '', '');
  private readonly connections = new WeakMap<Peer, Connection>();
  /** The requests of a connection arrive in batches, so most calls need no lookup. */
  private last: Connection | undefined = undefined;

  constructor(access: Pick<Access, 'isAuthEnabled' | 'userOf'>) {
    this.access = access;
  }

  find(call: Call, isStream: boolean, isLight: boolean): Client {
    const token = this.access.isAuthEnabled ? tokenOf(call) : undefined;
    const connection = this.connectionOf(call.peer);
    const { client: known } = connection;
    if (known !== undefined && !known.isRemoved && connection.token === token) return known;
    connection.calls += isStream ? ownRowCalls : 1;
    const user = token === undefined ? '' : this.access.userOf(call);
    const hasOwnRow = connection.calls >= ownRowCalls;
    const client = this.rowOf(nameOf(call, user, hasOwnRow), call, isLight);
    // This member may not have applied the entry of the token yet.
    const isFinal = hasOwnRow && client !== this.others && (token === undefined || user !== '');
    // Only the token of a user is kept, because any other token may be as long as the caller likes.
    connection.token = isFinal ? token : undefined;
    connection.client = isFinal ? client : undefined;
    return client;
  }

  /** Returns the rows of the current interval. */
  rows(): ClientRow[] {
    return [...this.byName.values(), this.others]
      .flat()
      .filter((client) => !client.isEmpty)
      .map((client) => ({ name: client.name, address: client.address, agent: client.agent, ...sumOf([client]) }));
  }

  /** Begins the next interval. Only the clients with these names stay, without their idle programs. */
  restart(kept: ReadonlySet<string>): void {
    this.others.clear();
    this.size = 0;
    for (const [name, clients] of this.byName) {
      for (const client of clients) {
        client.isRemoved = !kept.has(name) || (clients.length > 1 && client.isEmpty);
        client.clear();
      }
      const staying = clients.filter(({ isRemoved }) => !isRemoved);
      if (staying.length === 0) this.byName.delete(name);
      else this.byName.set(name, staying);
      this.size += staying.length;
    }
  }

  private connectionOf(peer: Peer): Connection {
    if (this.last?.peer === peer) return this.last;
    let connection = this.connections.get(peer);
    if (connection === undefined) {
      connection = { peer, calls: 0, token: undefined, client: undefined };
      // All clients of the JSON gateway have this peer.
      if (peer === localPeer) return connection;
      this.connections.set(peer, connection);
    }
    this.last = connection;
    return connection;
  }

  private rowOf(name: string, call: Call, isLight: boolean): Client {
    const clients = this.byName.get(name) ?? [];
    const agent = shortened(call.metadata.get('user-agent') ?? call.metadata.get('grpcgateway-user-agent') ?? '');
    const shownAgent = clients.length < agentsMax ? agent : '';
    const known = clients.find((one) => one.agent === agent) ?? clients.find((one) => one.agent === shownAgent);
    if (known !== undefined) return known;
    if (this.size >= (isLight ? clientsMax / 2 : clientsMax)) return this.others;
    const client = new Client(name, shortened(addressOf(call)), shownAgent);
    this.byName.set(name, [...clients, client]);
    this.size++;
    return client;
  }
}

function nameOf(call: Call, user: string, hasOwnRow: boolean): string {
  if (user !== '') return shortened(`user ${user}`);
  const { certificate, address } = call.peer;
  if (certificate?.verified && certificate.commonName !== '') return shortened(`certificate ${certificate.commonName}`);
  if (call.peer === localPeer) return shortened(addressOf(call));
  return hasOwnRow ? address : hostWithoutPort(address);
}

function shortened(text: string): string {
  return boundedText(text, nameLengthMax);
}
