import { etcdserverpb } from '@quorate/api';
import type { ByteText } from '../../command-line/byte-text.ts';
import { messageJson } from '../../command-line/go-json.ts';
import { hexId } from '../../command-line/go-text.ts';
import type { Rendering } from '../../command-line/output.ts';
import { headerFields, type Response, responseRendering } from './response.ts';

const { LeaseRevokeResponse, ResponseHeader } = etcdserverpb;

/** Go's client puts the fields of the header beside those of the response, and its protobuf is that of the header. */
function flattened(response: Response, members: Readonly<Record<string, unknown>>): Rendering {
  const header = response.header ?? ResponseHeader.create();
  return {
    json: () => messageJson(ResponseHeader, header, { after: members }),
    protobuf: () => ResponseHeader.encode(header),
  };
}

const shownId = (id: bigint, isHex: boolean): string => (isHex ? hexId(id) : String(id));

function idAndTtl(
  out: ByteText,
  response: Response & { readonly id: bigint; readonly ttl: number },
  isHex: boolean,
): void {
  headerFields(out, response, isHex);
  out.line(`"ID" : ${shownId(response.id, isHex)}`).line(`"TTL" : ${response.ttl}`);
}

export function grantRendering(response: etcdserverpb.LeaseGrantResponse, isHex: boolean): Rendering {
  const { id, ttl, error } = response;
  return {
    ...flattened(response, { ID: id, TTL: ttl, Error: error }),
    simple: (out) => out.line(`lease ${hexId(id)} granted with TTL(${ttl}s)`),
    fields: (out) => idAndTtl(out, response, isHex),
  };
}

export function revokeRendering(id: bigint, response: etcdserverpb.LeaseRevokeResponse, isHex: boolean): Rendering {
  return responseRendering(LeaseRevokeResponse, response, {
    simple: (out) => out.line(`lease ${hexId(id)} revoked`),
    fields: (out) => headerFields(out, response, isHex),
  });
}

export function renewalRendering(response: etcdserverpb.LeaseKeepAliveResponse, isHex: boolean): Rendering {
  const { id, ttl } = response;
  return {
    ...flattened(response, { ID: id, TTL: ttl }),
    simple: (out) => out.line(`lease ${hexId(id)} keepalived with TTL(${ttl})`),
    fields: (out) => idAndTtl(out, response, isHex),
  };
}

export function timeToLiveRendering(
  response: etcdserverpb.LeaseTimeToLiveResponse,
  { isHex, hasKeys }: { readonly isHex: boolean; readonly hasKeys: boolean },
): Rendering {
  const { id, ttl, grantedTtl, keys } = response;
  return {
    ...flattened(response, { id, ttl, 'granted-ttl': grantedTtl, keys: keys.length === 0 ? null : keys }),
    simple: (out) => {
      if (grantedTtl === 0 && ttl === -1) {
        out.line(`lease ${hexId(id)} already expired`);
        return;
      }
      out.text(`lease ${hexId(id)} granted with TTL(${grantedTtl}s), remaining(${ttl}s)`);
      if (hasKeys) {
        out.text(', attached keys([');
        for (const [i, key] of keys.entries()) out.text(i === 0 ? '' : ' ').bytes(key);
        out.text('])');
      }
      out.line();
    },
    fields: (out) => {
      idAndTtl(out, response, isHex);
      out.line(`"GrantedTTL" : ${grantedTtl}`);
      for (const key of keys) out.field('Key').quoted(key).line();
    },
  };
}

export function leasesRendering(response: etcdserverpb.LeaseLeasesResponse, isHex: boolean): Rendering {
  const { leases } = response;
  return {
    ...flattened(response, { leases: leases.map(({ id }) => ({ id })) }),
    simple: (out) => {
      out.line(`found ${leases.length} leases`);
      for (const { id } of leases) out.line(hexId(id));
    },
    fields: (out) => {
      headerFields(out, response, isHex);
      for (const { id } of leases) out.line(`"ID" : ${shownId(id, isHex)}`);
    },
  };
}
