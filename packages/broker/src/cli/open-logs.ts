import type { AdvisoryEvent } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';

import type { NodeSettings } from '../config/load-config.ts';
import { AuditTrail } from '../logging/audit-trail.ts';
import { RecentLogLines } from '../logging/recent-log-lines.ts';
import { programLog } from '../logging/program-log.ts';
import type { ProgramLog } from '../logging/program-log.ts';
import { AuditFile } from './audit-file.ts';
import type { LogOutput } from './log-output.ts';

export interface OpenLogs {
  readonly log: ProgramLog;
  readonly lastLines: RecentLogLines;
  readonly audit: AuditTrail;
  readonly auditFile: AuditFile;
  /** Writes all lines that are held back or buffered, just before the process exits. */
  readonly flush: () => void;
}

/**
 * Opens the node's log and its audit trail. The audit trail is part of the log and can also have a separate file.
 * @throws CommandError
 */
export function openLogs(
  { broker, node, log: { level, auditFile: path } }: Pick<NodeSettings, 'broker' | 'node' | 'log'>,
  clock: Clock,
  { stream, flush }: LogOutput,
  publish: (event: AdvisoryEvent) => void,
): OpenLogs {
  const lastLines = new RecentLogLines(stream);
  const log = programLog({ level, broker, node, clock, output: lastLines });
  const auditFile = new AuditFile((message, fields) => log.error(message, fields));
  auditFile.open(path);
  const auditLog = programLog({ level: 'info', broker, node, clock, output: auditFile });
  const audit = new AuditTrail({
    node,
    clock,
    publish,
    write(fields) {
      log.always('audit', fields);
      auditLog.always('audit', fields);
    },
  });
  return {
    log,
    lastLines,
    audit,
    auditFile,
    flush() {
      audit.finish();
      auditFile.flush();
      log.finish();
      flush();
    },
  };
}
