import type { NodeSettings } from '@lockstep/config';
import type { Clock, Logger } from '@lockstep/kernel';
import { createRefusalCheck, descriptorShares, openFilesWanted } from '@lockstep/node';
import type { AlarmCheck } from '@lockstep/node';
import { countClientThreads, openFilesMax, SocketSlots } from '@lockstep/platform';

/** The file descriptors that a client thread needs for its event loop, and for the files that it reads. */
const descriptorsPerThread = 8;

const howToRaiseLimit = '`ulimit -n`, or `LimitNOFILE=` of the systemd unit';

/**
 * Divides the file descriptors of the process among clients, the admin port and peers, so that the journal always has
 * enough.
 */
export class ConnectionSlots {
  readonly clients: SocketSlots;
  readonly admin: SocketSlots;
  readonly peers: SocketSlots;
  readonly #openFilesMax: number;

  private constructor(openFilesMax: number, ofThreads: number) {
    const shares = descriptorShares(openFilesMax - ofThreads);
    this.#openFilesMax = openFilesMax;
    this.clients = new SocketSlots(shares.clients);
    this.admin = new SocketSlots(shares.admin);
    this.peers = new SocketSlots(shares.peers);
  }

  /** Warns when the process cannot open enough files for `limits.connections`. */
  static ofProcess({ limits, clientThreads, listeners }: NodeSettings, log: Logger): ConnectionSlots {
    const ofThreads = countClientThreads(clientThreads) * (descriptorsPerThread + listeners.length);
    const openFiles = openFilesMax();
    const slots = new ConnectionSlots(openFiles, ofThreads);
    const { max } = slots.clients;
    if (max < limits.connections) {
      const wanted = openFilesWanted(limits.connections) + ofThreads;
      log.warn(
        `limits.connections allows ${limits.connections} clients, but this process can open files for only ${max}: let it open ${wanted} (${howToRaiseLimit}), or lower limits.connections`,
        { openFiles },
      );
    }
    return slots;
  }

  /**
   * Connections refused since the process started: clients and peers for lack of file descriptors, and admin
   * connections for lack of slots.
   */
  get refused(): { readonly openFiles: number; readonly admin: number } {
    return { openFiles: this.clients.refused + this.peers.refused, admin: this.admin.refused };
  }

  alarms(clock: Clock): readonly AlarmCheck[] {
    return [
      createRefusalCheck(
        clock,
        () => this.refused.openFiles,
        () => ({
          code: 'open-files',
          severity: 'critical',
          about: null,
          reason: `connections were refused: this process can open ${this.#openFilesMax} files, ${this.clients.max} of them for clients`,
          remedy: `allow the process to open more files (${howToRaiseLimit}) and restart it, or move some clients to other nodes`,
        }),
      ),
      createRefusalCheck(
        clock,
        () => this.refused.admin,
        () => ({
          code: 'admin-full',
          severity: 'warning',
          about: null,
          reason: `connections to the admin port were refused: the maximum is ${this.admin.max}`,
          remedy: `stop programs that leave connections open; if the process can open more files, the maximum rises, up to 256 (${howToRaiseLimit})`,
        }),
      ),
    ];
  }
}
