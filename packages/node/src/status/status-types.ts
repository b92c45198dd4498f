import type { MemberWithRole, ReadinessView } from '@lockstep/api';

/** Whether a node can serve clients. The reason is for operators. */
export type Readiness = Omit<ReadinessView, 'role'>;

/** What a node reports about its process. A witness reports nothing. */
export type ProcessDetails = Pick<MemberWithRole, 'usage' | 'consoleUrl'>;
