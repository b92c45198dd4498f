/** The commands, and the parts of `repair` and `recover`, that work on any disk, for the simulation. */
export { recoverDisk } from '../recover.ts';
export { examineSurvey, surveyFiles } from './offline-data.ts';
export type { OfflineData } from './offline-data.ts';
export { loadOfflineState } from './offline-state.ts';
export { writeExport } from './export.ts';
export { lossText } from './repair-plan.ts';
export { repairDisk } from './repair.ts';
export { findRepairObstacle } from './damage-advice.ts';
export { importIntoRunning } from '../import-running.ts';
export { OldLog } from '../reconcile/old-log.ts';
export { reconcile, withSources } from '../reconcile/reconcile.ts';
export { restoreIntoBroker } from '../restore/into-broker.ts';
export { loadRestoredState } from '../restore/restored-state.ts';
export { rejoinDisk } from './rejoin.ts';
export type { CommandPorts } from './command-ports.ts';
