/** The master sends its time every second, so a channel that is silent for this long is dead. */
const silenceMsMin = 3000;
const silenceMsMax = 48_000;

/**
 * Detects a channel to the master that has died without being closed, as when a firewall has forgotten the connection.
 * It needs no traffic of its own.
 */
export class ChannelSilence {
  /** The node has sent its attachment. Before that, the master has nothing to say. */
  expectsMessages = false;
  /** For how long the present channel has been silent. */
  silentMs = 0;
  /** The channels that were given up since the master was last heard. */
  deadChannels = 0;
  #receivedBytes = 0;

  /** A new channel has opened. */
  restart(): void {
    this.expectsMessages = false;
    this.silentMs = this.#receivedBytes = 0;
  }

  /**
   * Counts an interval at whose end the log hears the master, and returns true if the channel must be given up. Each
   * further channel gets twice the time, because a large attachment may need long on a slow line.
   */
  check(receivedBytes: number, intervalMs: number): boolean {
    const isSilent = this.expectsMessages && receivedBytes === this.#receivedBytes;
    this.#receivedBytes = receivedBytes;
    this.silentMs = isSilent ? this.silentMs + intervalMs : 0;
    if (this.silentMs < Math.min(silenceMsMin * 2 ** this.deadChannels, silenceMsMax)) return false;
    this.deadChannels++;
    return true;
  }
}
