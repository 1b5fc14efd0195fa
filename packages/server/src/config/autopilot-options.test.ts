import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMemberUrl } from '@quorate/text-formats';
import { noTls, type TlsSettings } from '@quorate/tls';
import { autopilotOptions } from './autopilot-options.ts';
import type { MemberConfig } from './config.ts';

test('a certificate counts as a credential only if every peer URL demands one of an authority for members', () => {
  const accessOf = (schemes: readonly string[], peerTls: Partial<TlsSettings>, sharesAuthority = false) =>
    autopilotOptions({
      listenPeerUrls: schemes.map((scheme) => parseMemberUrl(`${scheme}://127.0.0.1:2380`)),
      peerTls: { ...noTls, ...peerTls },
      sharesAuthority,
    } as Partial<MemberConfig> as MemberConfig).peerAccess;
  assert.equal(accessOf(['https'], { trustedCaFile: 'peers.crt' }), 'members');
  assert.equal(accessOf(['https', 'http'], { trustedCaFile: 'peers.crt' }), 'open');
  assert.equal(accessOf(['https'], {}), 'open');
  assert.equal(accessOf(['https'], { trustedCaFile: 'clients.crt' }, true), 'shared-authority');
});
