/** The types of the API's answers, for the console. They do not need the types of Node.js. */
export type * from '@lockstep/api';
export type { QueueStatus } from '@lockstep/core';
export type { Alarm, Explanation, FiguresEvent, QueueAdminView } from '@lockstep/node';
