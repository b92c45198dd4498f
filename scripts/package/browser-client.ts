/** Bundles the client for browsers: one ES module without imports, for bundlers and for pages that load it as it is. */
import type { BuildOptions } from 'rolldown';

import { packageSources } from './package-sources.ts';

/** Properties that neither programs nor the browser use, so that the minifier may shorten them. */
const internalNames = `
  ackId atTurnEnd bodyLength connectedHeader continuesAfterRefusal dropCopiesOf findExcess finishAll handleClose
  handleLoss handleReceipt hasEnded hasStreams hasWorker holdsBack isCancelled isCurrent isEstablished isInDoubt
  isInTransaction isLockstep isMidFrame isReader isRejected isRepeatable isRepeated isSettled isStale isStarving
  isStopping isWithdrawn isWritten markAnswered markCommitted markRefused markSettled monotonicMs nextOffset
  noteReceived noteSent noteUnconfirmed onFailedAttempt onReceipt pendingBytes randomBelow rejectAll
  rejectionHeaders runDueTimers sendHeartBeat setReading setTimer stopListening subscribesToReplies takeMessages
  transportHandlers waitForDrain waitsSinceMs writeMessage writeWithReceipt
`
  .trim()
  .split(/\s+/);
const minify = { mangleProps: { include: new RegExp(`^(?:${internalNames.join('|')})$`) } };

export const browserClient: BuildOptions = {
  input: { client: './packages/client/src/browser.ts' },
  platform: 'browser',
  resolve: { alias: packageSources(process.cwd()) },
  // Removes the branches for Node.js from the codec. Some bundlers add a polyfill when they see the name.
  transform: { target: 'es2022', define: { 'typeof Buffer': '"undefined"' } },
  treeshake: { moduleSideEffects: false },
  output: { dir: 'build/browser', cleanDir: true, format: 'esm', minify, comments: false },
};
