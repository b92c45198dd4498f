import { z } from 'zod';

import {
  addressKey,
  durationKey,
  flagKey,
  choiceKey,
  pathKey,
  reachableAddressKey,
  secretKey,
  sectionKey,
} from './leaves.ts';

export const clusterTlsSection = sectionKey('', {
  cert: pathKey(
    "PEM file with this node's certificate and any intermediate certificates. The certificate must name the node: see docs/operate/certificates.md.",
  ),
  key: pathKey('PEM file with the private key of `cert`.'),
  ca: pathKey("PEM file with the certificate authorities for members' certificates. No others are trusted."),
});

export type ClusterTlsValues = z.output<typeof clusterTlsSection>;

export const clusterSection = sectionKey('Without `members`, the logical broker has only this node.', {
  listen: addressKey(
    "Address where this node listens for the other nodes. Default: this node's address in `members`.",
  ).optional(),
  members: z
    .record(z.string(), reachableAddressKey('Id of a member, and the address where the others reach it.'), {
      error: 'must be a map of node ids to HOST:PORT, such as { a: 127.0.0.1:61619, b: 127.0.0.1:61629 }',
    })
    .meta({
      description:
        'Founding members, including this node. All of them need the same entries. A node that joins later lists itself and at least one member. Afterwards, the replicated membership applies: see docs/operate/membership.md.',
      allowed: 'a map of node ids to HOST:PORT',
    })
    .optional(),
  secretFile: pathKey(
    'File with the secret that all members share, at least 16 bytes. `secretFile` or `tls` is required if any member is beyond loopback.',
  ).optional(),
  secret: secretKey('The secret itself, in place of `secretFile`.').optional(),
  tls: clusterTlsSection
    .meta({
      description: 'Mutual TLS between the members. Either all of them use it, or none.',
      allowed: 'a map with the keys cert, key, ca',
    })
    .optional(),
  witness: flagKey(
    'Run this node as a witness, which votes but has no queues and serves no clients. This cannot change once the node is a member. Fewer than half of the members can be witnesses.',
  ).prefault(false),
  holdFeatureLevel: flagKey(
    'Keep the feature level from rising, so that an upgrade can be undone: see docs/operate/upgrades.md. The variable `LOCKSTEP_HOLD_FEATURE_LEVEL` sets it too.',
  ).prefault(false),
  refusedMeansDead: flagKey(
    'Treat a member that refuses connections as dead, so that another node takes over at once. Use `false` with a proxy between the nodes.',
  ).prefault(true),
  electionMs: durationKey(
    '50ms',
    'A slave starts an election when the master has been silent for one to two times this long. Increase it if a slow network causes unnecessary elections.',
  ).prefault('500ms'),
  heartbeatMs: durationKey(
    '10ms',
    'Interval of the heartbeats from the master. At most a third of `electionMs`.',
  ).prefault('100ms'),
  lease: durationKey(
    '1s',
    'How long an unreachable node keeps the unacknowledged messages of its clients. Then other consumers get them.',
  ).prefault('10s'),
  masterWait: durationKey(
    '1s',
    'How long clients stay connected while the node has no master or makes no progress. They get only heart-beats, and are then disconnected without an ERROR. A shorter `limits.sendWait` ends a waiting frame first.',
  ).prefault('20s'),
  portsWithoutMaster: choiceKey(
    ['closed', 'open'],
    'With `closed`, the node refuses new clients until it has its first master, and after half of `masterWait` without one, so that they try another node. Use `open` if a TCP probe of a client port would restart the node. A listener with port 0 stays open.',
  ).prefault('closed'),
  standbyLag: durationKey(
    '1s',
    'How far a standby member may be behind before the alarm `standby-behind` is raised.',
  ).prefault('30s'),
});
