/** Bundles the clients for browsers: ES modules without imports, for bundlers and for pages that load one as it is. */
import type { BuildOptions } from 'rolldown';

import { licenses } from './licenses.ts';
import { packageSources } from './package-sources.ts';

/** Properties that neither programs nor the browser use, so that the minifier may shorten them. */
const internalNames = `
  accept ackId acknowledge answer aside attemptOf atTurnEnd automaticAcks bodyLength bufferedBytes clock command
  connectedHeader connection continuesAfterRefusal createId deliver dropConnection dropCopiesOf dueMs endJob enqueue
  epoch errorCharactersMax findPrefetch findSizeRefusal finish finishAll followsLoss frameEnd frameFor frames freePlace
  getToken handleClose handleLoss handleReceipt hasCopyOf hasEnded hasLostTurn hasPlace hasStaleRunOf hasStreams
  hasWorker headerBlock holdsBack initialReconnectDelayMs isAutomatic isCancelled isConfirmed isCumulative isCurrent
  isDurable isEstablished isInDoubt isInTransaction isKeptBy isKeyTaken isLockstep isMidFrame isOfferedAgain isPlain
  isReader isRejected isRepeatable isRepeated isRepetition isRevoked isSettled isStale isStarting isStopped isStopping
  isSuperseded isUnstored isWindowChosen isWithdrawn isWritten jobIndex jobRun lacks listen makeRoom markAnswered
  markCommitted markRefused markRevoked markSettled maxReconnectDelayMs monotonicMs needsReturn nextOffset noteChange
  noteFailure noteReceived noteSent noteTaken noteUnconfirmed notify offerAgain onFailedAttempt onReceipt onSilent
  openFirst ordinal pendingBytes randomBelow receiveMs receiving reconnects refuse rejectAll rejection rejectionHeaders
  renew renewedHeaders report reportFailure runDueTimers runOf sender sendHeartBeat sending sendMs setReading setTimer
  settle sharesCumulativeAcks source stopAll stopListening subscribesToReplies suspend takeAll takeMessages topicRetries
  transport transportHandlers unreachableDelayMs waitForDrain waitsSinceMs wallMs writeMessage writeWithReceipt
`
  .trim()
  .split(/\s+/);
const minify = { mangleProps: { include: new RegExp(`^(?:${internalNames.join('|')})$`) } };

/** Each is a whole client. A module that loads the rest on demand would fail in builds that allow only one file. */
const entries = { client: 'browser.ts', 'client-jobs': 'browser-jobs.ts' };

export const browserClients: readonly BuildOptions[] = Object.entries(entries).map(([name, file], index) => ({
  input: { [name]: `./packages/client/src/${file}` },
  platform: 'browser',
  resolve: { alias: packageSources(process.cwd()) },
  // Removes the branches for Node.js from the codec. Some bundlers add a polyfill when they see the name.
  transform: { target: 'es2022', define: { 'typeof Buffer': '"undefined"' } },
  treeshake: { moduleSideEffects: false },
  plugins: [licenses(name)],
  output: { dir: 'build/browser', cleanDir: index === 0, format: 'esm', minify, comments: false },
}));
