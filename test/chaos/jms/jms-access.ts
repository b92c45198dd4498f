import { trustOptions } from '../../compatibility/servers/java-keys.ts';
import { clientLogin } from '../../harness/index.ts';
import type { ProcessCluster } from '../../harness/index.ts';
import { Java } from '../../jms/java.ts';
import type { ClientVersion } from '../../jms/java.ts';
import { openWireUriOf } from '../../jms/jms-cluster.ts';
import type { LockstepSystem } from '../systems/cluster.ts';

function plainUriOf({ fullNodes }: ProcessCluster): string {
  return `failover:(${fullNodes.map(openWireUriOf).join(',')})`;
}

/** Adds a JVM to a system whose nodes listen for OpenWire. Its clients get a `failover:` URI without options. */
export function withJms(system: LockstepSystem, version: ClientVersion): LockstepSystem {
  const { secured } = system.cluster;
  const java = new Java(version, { options: secured === null ? [] : trustOptions(secured.caFile) });
  return {
    ...system,
    jms: { java, uri: plainUriOf(system.cluster), login: [clientLogin.login, clientLogin.passcode] },
    stop: async (keep) => {
      await java.kill();
      await system.stop(keep);
    },
  };
}
