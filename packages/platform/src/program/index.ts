/** The files, output and exit codes of the program. Every command loads them, so they import only the kernel. */
export { CommandError, exitCodes, parseWholeNumber, stopMsMax } from './exit-codes.ts';
export { fileErrorText } from './file-errors.ts';
export { consoleFolder, launcherPath, manualFolder, programVersion } from './program-files.ts';
export {
  isStandardOutput,
  jsonText,
  onOutputEnd,
  printError,
  printLine,
  printText,
  textTable,
  watchStandardOutput,
  writeOutput,
  writeOutputFile,
} from './standard-output.ts';
