/** `node node-tour.ts LIBRARY NAME PORT…` runs the steps of `tour.ts` with one library, and prints a line for each. */
import { rxStomp } from './rx-stomp.ts';
import { stompIt } from './stompit.ts';
import { stompJs, tcpSockets, webSockets } from './stompjs.ts';
import { ProtocolSteps } from './tour.ts';
import type { Library } from './tour.ts';

const libraries: Readonly<Record<string, Library>> = {
  stompit: stompIt,
  stompjs: stompJs(tcpSockets),
  'rx-stomp': rxStomp(tcpSockets),
  'stompjs by WebSocket': stompJs(webSockets),
  'rx-stomp by WebSocket': rxStomp(webSockets),
};
/** The time limit for all steps, because a library may wait forever. */
const patienceMs = 600_000;
// oxlint-disable-next-line no-restricted-globals -- a guard against hanging
setTimeout(() => {
  console.log('not ok: the steps took too long');
  process.exit(1);
}, patienceMs);

const [library = '', name = '', ...ports] = process.argv.slice(2);
await new ProtocolSteps(libraries[library]!, name, ports.map(Number)).run();
process.exit(0);
