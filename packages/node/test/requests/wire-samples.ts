import type { NodeId } from '@lockstep/kernel';

import type { NodeRequests } from '../../src/requests/node-requests.ts';

/** One exchange as it is sent between nodes. */
interface WireSample<Name extends keyof NodeRequests> {
  readonly to: 'master' | 'node';
  readonly args: Parameters<Handler<Name>>;
  readonly request: string;
  readonly reply: string;
}

type Handler<Name extends keyof NodeRequests> = Parameters<NodeRequests[Name]['serve']>[0];

const query = { limit: 2, after: null, search: '', sort: 'name', descending: false };
const queryJson = '{"limit":2,"after":null,"search":"","sort":"name","descending":false}';
const queue =
  '"name":"/queue/q","depth":1,"bytes":5,"consumers":0,"unsettled":0,"paused":false,"topic":null,"inPerSecond":0,"outPerSecond":0,"consumedPerSecond":0,"destroyedPerSecond":0';
const waiting = '"waitingMessages":0,"waitingBytes":0,"droppedMessages":0';
const connection =
  '{"id":"b-1","node":"b","client":"10.0.0.1:5000","user":null,"subscriptions":1,"unsettled":0,"unsentBytes":0}';
const subscription = `{"destination":"/topic/t","connection":"b-1","subscription":1,"node":"b","client":"10.0.0.1:5000","unsettled":0,${waiting}}`;
const change = '"revision":1,"atMs":1000,"author":"ann","changes":"users"';
const cursor = '{"queue":"/queue/q","from":1,"through":900,"left":2}';
const drop =
  '{"topic":"/topic/t","reason":"displaced","cause":"backlog-limit","messages":3,"lastMs":1000,"text":"too many"}';
const page = (row: string): string => `{"items":[${row}],"matched":1,"next":null}`;
const rule = {
  match: '/queue/>',
  maxDeliveries: 1,
  countLostConnections: true,
  deadLetter: 'none',
  deadLetterQueue: '/queue/DLQ',
  redeliveryDelay: 0,
  redeliveryBackoff: 1,
  redeliveryDelayMax: 0,
  timeToLive: 0,
  expired: 'discard',
  maxMessages: 1,
  maxBytes: 0,
  whenFull: 'drop-oldest',
  deleteIdle: 0,
  retain: 0,
  slowSubscriber: 'drop-oldest',
  sharedSubscriptions: false,
} as const;

/**
 * The JSON of every request. Released versions send and expect it, so these texts must not change. The replies have
 * the fields of the first version that knew the request.
 */
export const wireSamples: { readonly [Name in keyof NodeRequests]: WireSample<Name> } = {
  changeQueue: {
    to: 'master',
    args: [
      {
        order: { type: 'move', queue: '/queue/q', to: '/queue/r', selector: 'n = 1', count: 2 },
        cursor: { queue: '/queue/q', from: 1, through: 900, left: 2 },
      },
    ],
    request: `{"care":{"order":{"type":"move","queue":"/queue/q","to":"/queue/r","selector":"n = 1","count":2},"cursor":${cursor}}}`,
    reply: '{"done":true,"messages":2,"next":null}',
  },
  moveMessages: {
    to: 'master',
    args: [{ order: { type: 'retry', queue: null }, cursor: { queue: '/queue/q', from: 1, through: 900, left: 2 } }],
    request: `{"moveMessages":{"order":{"type":"retry","queue":null},"cursor":${cursor}}}`,
    reply:
      '{"done":true,"messages":2,"next":null,"tally":{"messages":1,"queues":[{"queue":"/queue/r","messages":1,"limit":"maxMessages: 2","effect":"destroys","isFull":true}]}}',
  },
  measureQueue: {
    to: 'master',
    args: [{ queue: '/queue/q', through: 900 }],
    request: '{"measureQueue":{"queue":"/queue/q","through":900}}',
    reply: '{"through":900,"ready":2,"freedBytes":80,"held":1,"newer":0}',
  },
  browseQueue: {
    to: 'master',
    args: [{ queue: '/queue/q', from: 0, limit: 2, bodyBytes: 10 }],
    request: '{"care":{"page":{"queue":"/queue/q","from":0,"limit":2,"bodyBytes":10}}}',
    reply:
      '{"queue":"/queue/q","messages":[{"id":"7","deadLetter":null,"state":"ready","headers":{},"bodyBytes":1,"body":"x","truncated":false}],"next":null}',
  },
  describeQueue: {
    to: 'master',
    args: ['/queue/q'],
    request: '{"care":{"queue":"/queue/q"}}',
    reply: `{${queue},"ready":1,"by":"b","confirmed":true}`,
  },
  listQueues: { to: 'master', args: [query], request: `{"care":{"list":${queryJson}}}`, reply: page(`{${queue}}`) },
  removeJob: {
    to: 'master',
    args: ['17'],
    request: '{"removeJob":"17"}',
    reply: '{"done":false,"why":"not-found","reason":"there is no job 17"}',
  },
  decideBranch: {
    to: 'master',
    args: [{ id: '17', action: 'commit' }],
    request: '{"decideBranch":{"id":"17","action":"commit"}}',
    reply: '{"done":true}',
  },
  listConnections: {
    to: 'node',
    args: [query],
    request: `{"clients":{"list":"connections","wish":${queryJson}}}`,
    reply: `[${page(connection)}]`,
  },
  listSubscriptions: {
    to: 'node',
    args: [query],
    request: `{"clients":{"list":"subscriptions","wish":${queryJson}}}`,
    reply: `[${page(subscription)}]`,
  },
  listTopics: {
    to: 'node',
    args: [query],
    request: `{"clients":{"list":"topics","wish":${queryJson}}}`,
    reply: `[${page(`{"name":"/topic/t","consumers":1,${waiting}}`)}]`,
  },
  closeConnection: {
    to: 'node',
    args: [{ close: 'b-1', forget: 'ann' }],
    request: '{"clients":{"close":"b-1","forget":"ann"}}',
    reply: '[true]',
  },
  appliedPosition: { to: 'master', args: [], request: '{"backup":"standing"}', reply: '3' },
  backupPage: {
    to: 'node',
    args: [{ id: 'a-1', applied: 3, page: 0 }],
    request: '{"backup":{"id":"a-1","applied":3,"page":0}}',
    reply: '{"block":{"text":"{}","messages":0}}',
  },
  importBlock: {
    to: 'master',
    args: [{ id: 'i', number: 0, text: '{}', last: false }],
    request: '{"import":{"id":"i","number":0,"text":"{}","last":false}}',
    reply: '{"done":true,"messages":0}',
  },
  comparison: {
    to: 'master',
    args: [null],
    request: '{"comparison":null}',
    reply: '{"done":true,"basis":null,"answers":null}',
  },
  readSettings: {
    to: 'master',
    args: [null],
    request: '{"settings":{"read":null}}',
    reply: `[{${change},"document":"{}"}]`,
  },
  settingsHistory: { to: 'master', args: [], request: '{"settings":{"history":true}}', reply: `[{${change}}]` },
  addSettings: {
    to: 'master',
    args: [{ revision: 1, atMs: 1000, author: 'ann', changes: 'users', document: '{}' }],
    request: `{"settings":{"add":{${change},"document":"{}"}}}`,
    reply: 'false',
  },
  checkSettings: {
    to: 'node',
    args: ['{}'],
    request: '{"settings":{"check":"{}"}}',
    reply: '[{"node":"b","problems":[],"localKeys":["users"],"hasLocalLogins":true,"prevailingUsers":[]}]',
  },
  confirmSettings: { to: 'node', args: [1], request: '{"settings":{"confirm":1}}', reply: '[true]' },
  previewSettings: {
    to: 'node',
    args: ['{}'],
    request: '{"settings":{"preview":"{}"}}',
    reply:
      '[{"clients":1,"disconnected":0,"access":[{"kind":"refused","user":"ann","sentHost":"a","link":null,"count":1,"reason":"no access"}],"aliases":["a"]}]',
  },
  forecastLosses: {
    to: 'master',
    args: [[[], [rule]]],
    request: `{"forecast":[[],[${JSON.stringify(rule)}]]}`,
    reply:
      '{"losses":[{"queue":"/queue/q","key":"maxMessages","present":2,"destroyed":1,"deadLettered":0,"isConditional":false}],"count":1,"destroyed":1,"deadLettered":0,"isEstimate":false}',
  },
  listLinks: {
    to: 'master',
    args: [],
    request: '{"links":"list"}',
    reply: '[{"name":"hub","state":"open","peer":"lyon","configured":"there","uri":null,"duplex":null}]',
  },
  commandLink: {
    to: 'master',
    args: [{ type: 'release', link: 'hub' }],
    request: '{"links":{"type":"release","link":"hub"}}',
    reply: '{"done":true}',
  },
  listBacklogs: {
    to: 'master',
    args: [],
    request: '{"backlogs":"list"}',
    reply: '[{"broker":"lyon","durableSubscriptions":1,"messages":2,"bytes":9,"sinceMs":null}]',
  },
  discardBacklog: {
    to: 'master',
    args: ['lyon'],
    request: '{"backlogs":{"discard":"lyon"}}',
    reply: '{"done":true,"messages":2}',
  },
  handOverBacklog: {
    to: 'master',
    args: ['lyon'],
    request: '{"backlogs":{"handOver":"lyon"}}',
    reply: '{"done":true,"topics":2}',
  },
  discardOversized: {
    to: 'master',
    args: ['lyon'],
    request: '{"backlogs":{"discardOversized":"lyon"}}',
    reply: '{"done":true,"messages":2}',
  },
  explain: {
    to: 'master',
    args: ['/queue/q'],
    request: '{"explain":"/queue/q"}',
    reply:
      '{"subject":"/queue/q","kind":"queue","summary":"empty","reasons":[{"code":"empty","text":"no messages"}],"by":"b","confirmed":true}',
  },
  explainCopy: {
    to: 'master',
    args: [{ position: 7, queue: '/queue/q' }],
    request: '{"explainCopy":{"position":7,"queue":"/queue/q"}}',
    reply: '{"subject":"7","kind":"message","summary":"waits","reasons":[],"by":"b","confirmed":true}',
  },
  clientsView: {
    to: 'node',
    args: ['/topic/t'],
    request: '{"view":"/topic/t"}',
    reply: `{"node":"b","applied":9,"waitsForApply":false,"standsStill":false,"waiting":{"clients":1,"forMs":5,"closedInMs":null},"heldUpBy":null,"clients":1,"total":1,"subscriptions":[{"session":"b-1","client":null,"consumer":null,"unsettled":0,${waiting},"unsentBytes":0}],"drops":[]}`,
  },
  departures: {
    to: 'node',
    args: [7],
    request: '{"left":7}',
    reply:
      '{"links":[{"series":{"broker":"paris","link":"hub","incarnation":1,"opened":5},"broker":"lyon","number":3,"position":7}],"mayHaveForgotten":false}',
  },
  alarms: {
    to: 'node',
    args: [],
    request: '{"alarms":true}',
    reply:
      '[{"code":"disk-full","severity":"critical","about":null,"reason":"full","remedy":"free space","node":"b","sinceMs":1000}]',
  },
  figures: {
    to: 'node',
    args: [],
    request: '{"figures":true}',
    reply:
      '[{"node":"b","connections":1,"disk":null,"received":2,"delivered":1,"messages":1,"bytes":5,"isMaster":false,"version":"0.11.0"}]',
  },
  topicRates: {
    to: 'node',
    args: [],
    request: '{"topicRates":true}',
    reply: '[{"received":[{"destination":"/topic/t","perSecond":0.2}],"delivered":[]}]',
  },
  nodeDetails: {
    to: 'node',
    args: [],
    request: '{"nodeDetails":true}',
    reply: '[{"node":"b","masters":[{"node":"a","term":1,"sinceMs":1000,"endedMs":null,"why":null}]}]',
  },
  countReaders: {
    to: 'node',
    args: [['/queue/s']],
    request: '{"readers":["/queue/s"]}',
    reply: '[{"readers":1,"lag":2}]',
  },
  topicDrops: { to: 'node', args: [], request: '{"topicDrops":true}', reply: `[${drop}]` },
  samplesAfter: { to: 'master', args: [1000], request: '{"historyAfterMs":1000}', reply: '["AAAA"]' },
  clocks: {
    to: 'node',
    args: [],
    request: '{"clocks":true}',
    reply: '[{"node":"b","isMaster":false,"clockMs":1000,"brokerMs":1001}]',
  },
  setTime: {
    to: 'master',
    args: [{ force: false }],
    request: '{"setTime":{"force":false}}',
    reply: '{"done":true,"byMs":-1}',
  },
  diskUsage: {
    to: 'node',
    args: [],
    request: '{"diskUsage":true}',
    reply: '{"ownBytes":1,"freeBytes":2,"totalBytes":4,"drainBytes":1}',
  },
  closeReplaced: { to: 'node', args: ['key'], request: '{"closeReplaced":"key"}', reply: 'true' },
  lostChannel: { to: 'node', args: ['b' as NodeId], request: '{"lostChannel":"b"}', reply: 'true' },
  adviseAlarm: {
    to: 'master',
    args: [
      {
        event: 'started',
        code: 'disk-full',
        severity: 'critical',
        about: null,
        reason: 'full',
        remedy: 'free space',
        node: 'w' as NodeId,
      },
    ],
    request:
      '{"adviseAlarm":{"event":"started","code":"disk-full","severity":"critical","about":null,"reason":"full","remedy":"free space","node":"w"}}',
    reply: 'true',
  },
  diskPressure: { to: 'node', args: [], request: '{"diskPressure":true}', reply: '{"pressure":"soft"}' },
  hasUsers: { to: 'node', args: [], request: '{"hasUsers":true}', reply: '{"hasUsers":null}' },
  usersDigest: { to: 'node', args: [], request: '{"usersDigest":true}', reply: '{"usersDigest":"c2hh"}' },
};
