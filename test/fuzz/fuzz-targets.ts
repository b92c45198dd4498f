import { configTarget } from './config/config-target.ts';
import { exportTarget } from './export/export-target.ts';
import type { FuzzTarget } from './fuzz-target.ts';
import { openWireTarget } from './openwire/openwire-target.ts';
import { peerTarget } from './peers/peer-target.ts';
import { selectorTarget } from './selectors/selector-target.ts';
import { stompTarget } from './stomp/stomp-target.ts';
import { storageTarget } from './storage/storage-target.ts';

/** Makes new targets, without memory of earlier inputs. */
export function fuzzTargets(): readonly FuzzTarget[] {
  return [
    stompTarget(),
    openWireTarget(),
    storageTarget(),
    peerTarget(),
    selectorTarget(),
    configTarget(),
    exportTarget(),
  ];
}
