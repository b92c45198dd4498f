export { assessDamage } from './offline/assess-damage.ts';
export type { OfflineData } from './offline/offline-data.ts';
export { loadOfflineState } from './offline/offline-state.ts';
export { lossText, repairDisk } from './offline/repair.ts';
export { SingleMemberLog } from './offline/single-member-log.ts';
export { findObstacle } from './offline/verify.ts';
