import type { Command } from 'commander';

import type { AdminFlags } from '../admin-client.ts';
import { addJsonCommand, addWatchCommand, withAdmin } from '../admin-options.ts';
import type { RejoinFlags } from '../offline/rejoin.ts';
import type { ReconcileFlags } from '../reconcile/reconcile.ts';
import type { RecoverFlags } from '../recover.ts';
import type { CollectFlags } from './collect.ts';
import type { ClockFlags } from './lists.ts';
import type { ChangeFlags } from './members.ts';
import type { DeleteFlags, MoveFlags, PurgeFlags, RetryFlags } from './queues.ts';
import type { StatusFlags } from './status.ts';
import type { TakeoverFlags } from './takeover.ts';

const IGNORE_LIMITS = 'also move the messages for which the target has no room; it may then destroy its oldest ones';
const QUEUE = 'NAME or /queue/NAME';
const QUEUE_OR_LINK = '/queue/NAME, or a link as shown by `lockstep links`; any other NAME is a queue';

function addClientCommands(program: Command): void {
  addWatchCommand(program, 'alarms', 'show the problems that the nodes report, with their remedies').action(
    async (flags: StatusFlags) => (await import('./lists.ts')).showAlarms(flags),
  );
  addWatchCommand(program, 'topics', 'show the topics that have subscribers or collecting queues')
    .option('--missed', 'show instead the messages that subscribers have missed, by topic and reason')
    .action(async (flags: StatusFlags) => (await import('./lists.ts')).topics(flags));
  addWatchCommand(program, 'consumers', 'show the subscriptions on all nodes').action(async (flags: StatusFlags) =>
    (await import('./lists.ts')).consumers(flags),
  );
  const connections = addWatchCommand(program, 'connections', 'show the client connections on all nodes, or close one')
    .option('--sort <column>', 'sort by a column, such as in, out or age; numbers begin with the largest')
    .action(async (flags: StatusFlags) => (await import('./lists.ts')).connections(flags));
  connections
    .command('close')
    .description('close a connection; its unacknowledged messages go to other consumers')
    .argument('<id>', 'session of the connection, as shown by `lockstep connections` and in CONNECTED')
    .action(async (id: string, _flags: StatusFlags, command: Command) =>
      (await import('./lists.ts')).closeConnection(id, command.optsWithGlobals<StatusFlags>()),
    );
}

async function pauseOrResume(name: string, on: boolean, flags: AdminFlags): Promise<void> {
  const links = await import('./links.ts');
  if (await links.isLink(name, flags)) return links.controlLink(on ? 'pause' : 'resume', name, flags);
  return (await import('./queues.ts')).pauseQueue(name, on, flags);
}

function addLinkCommands(program: Command): void {
  const links = addWatchCommand(
    program,
    'links',
    'show the links to other brokers, and what waits for brokers that are away',
  ).action(async (flags: StatusFlags) => (await import('./links.ts')).links(flags));
  links
    .command('release')
    .description(
      'return messages that wait for a permanently lost broker to their queues; if it received them, they are delivered twice',
    )
    .argument('<link>', 'name of the link, as shown by `lockstep links`')
    .action(async (link: string, _flags: AdminFlags, command: Command) =>
      (await import('./links.ts')).controlLink('release', link, command.optsWithGlobals<AdminFlags>()),
    );
  links
    .command('hand-over')
    .description(
      'give a broker that has lost its data the kept messages of the topics that it durably wants now; they arrive behind newer ones, and can replace a retained value',
    )
    .argument('<broker>', 'id of the broker, as shown by `lockstep links`')
    .action(async (broker: string, _flags: AdminFlags, command: Command) =>
      (await import('./links.ts')).handOverBacklog(broker, command.optsWithGlobals<AdminFlags>()),
    );
  links
    .command('discard')
    .description('delete the messages of topics that wait for a permanently lost broker, and end its subscriptions')
    .argument('<broker>', 'id of the broker, as shown by `lockstep links`')
    .option(
      '--oversized',
      'delete only the messages that are too large to reach the broker; the broker may be connected',
    )
    .action(async (broker: string, _flags: AdminFlags, command: Command) =>
      (await import('./links.ts')).discardBacklog(broker, command.optsWithGlobals<AdminFlags>()),
    );
}

/** Adds commands that show queues, clients and links, and operate on them. */
export function addQueueCommands(program: Command): void {
  addWatchCommand(program, 'queues', 'show the queues and the number of their messages')
    .argument('[queue]', 'show only this queue, with its policy')
    .action(async (queue: string | undefined, flags: StatusFlags) =>
      (await import('./queues.ts')).queues(queue, flags),
    );
  addClientCommands(program);
  addLinkCommands(program);
  addJsonCommand(program, 'purge', 'delete the messages of a queue, except unacknowledged ones')
    .argument('<queue>', QUEUE)
    .option('--dry-run', 'only say how many messages a purge would delete, and how much space that would free')
    .action(async (queue: string, flags: PurgeFlags) => (await import('./queues.ts')).purgeQueue(queue, flags));
  addJsonCommand(program, 'move', 'move messages to another queue, except unacknowledged ones')
    .argument('<queue>', QUEUE)
    .argument('<to>', 'the target queue')
    .option('--selector <selector>', 'move only messages that match, as in SUBSCRIBE')
    .option('--count <n>', 'move at most this many messages, the oldest first')
    .option('--ignore-limits', IGNORE_LIMITS)
    .action(async (queue: string, to: string, flags: MoveFlags) =>
      (await import('./queues.ts')).moveMessages(queue, to, flags),
    );
  addJsonCommand(program, 'retry', 'return dead letters to their original queues')
    .argument('[queue]', 'only dead letters that came from this queue, or are in it')
    .option('--ignore-limits', IGNORE_LIMITS)
    .action(async (queue: string | undefined, flags: RetryFlags) =>
      (await import('./queues.ts')).retryDeadLetters(queue, flags),
    );
  addJsonCommand(
    program,
    'pause',
    'stop deliveries from a queue or over a link; consumers keep their unacknowledged messages',
  )
    .argument('<queue|link>', QUEUE_OR_LINK)
    .action(async (name: string, flags: AdminFlags) => pauseOrResume(name, true, flags));
  addJsonCommand(program, 'resume', 'resume a paused queue or link')
    .argument('<queue|link>', QUEUE_OR_LINK)
    .action(async (name: string, flags: AdminFlags) => pauseOrResume(name, false, flags));
  addJsonCommand(program, 'delete', 'delete a queue with all its messages')
    .argument('<queue>', QUEUE)
    .option('--force', 'delete it even if it has consumers, with their unacknowledged messages')
    .action(async (queue: string, flags: DeleteFlags) => (await import('./queues.ts')).deleteQueue(queue, flags));
}

function addStandbyCommands(program: Command, members: Command): void {
  members
    .command('rejoin')
    .description(
      'on a stopped node of a replaced site: save what the other site may lack, and make it ready to be a standby member',
    )
    .argument('<data>', 'data directory of the stopped node')
    .argument('<file>', 'the new file, which `lockstep reconcile` reads')
    .option(
      '--from-entry <number>',
      'first entry that the other site lacks, for a node that has not heard of the takeover',
    )
    .option('--partial', 'omit damaged data instead of refusing the export')
    .action(async (data: string, file: string, flags: RejoinFlags) =>
      (await import('../offline/rejoin.ts')).rejoin(data, file, flags),
    );
  addJsonCommand(
    program,
    'reconcile',
    'compare the logs of a lost site with the running broker, and import what it lacks',
  )
    .argument('<source...>', 'files of `lockstep members rejoin`, or data directories of stopped nodes')
    .option('--yes', 'import the messages; without this option, only show them')
    .option('--from-entry <number>', 'first entry that the broker lacks, for logs that no takeover has replaced')
    .option('--partial', 'give up the messages of subscriptions that were changed only at the lost site')
    .action(async (sources: string[], flags: ReconcileFlags & AdminFlags) => {
      const { commandPorts } = await import('../offline/command-ports.ts');
      await (await import('../reconcile/reconcile.ts')).reconcile(sources, flags, commandPorts(flags));
    });
  addJsonCommand(program, 'takeover', 'at a standby member: make the standby members the broker')
    .option(
      '--yes',
      'take over, and confirm that the first site is stopped; without this option, only describe the effects',
    )
    .option('--planned', 'both sites run, and exchange their roles without a loss')
    .option('--without <id...>', 'go on without these standby members, which are stopped')
    .action(async (flags: TakeoverFlags) => (await import('./takeover.ts')).requestTakeover(flags));
}

/** Adds commands that change the members of a broker and its master. */
export function addMemberCommands(program: Command): void {
  const members = addWatchCommand(program, 'members', 'show the members of a broker, or add and remove members').action(
    async (flags: StatusFlags) => (await import('./members.ts')).members(flags),
  );
  const change = (name: string, argument: string, about: string, text: string): Command =>
    members.command(name).description(text).argument(argument, about);
  change(
    'add',
    '<id=host:port>',
    'id of the node, and the address where the others reach it',
    'add a node, or change the address of a stopped member',
  )
    .option('--witness', 'add it as a witness, which votes but stores no messages')
    .option('--standby', 'add it as a standby member, which receives the log but never votes and serves no clients')
    .action(async (member: string, _flags: ChangeFlags, command: Command) =>
      (await import('./members.ts')).addMember(member, command.optsWithGlobals<ChangeFlags>()),
    );
  change('remove', '<id>', 'id of the member', 'remove a member; the master transfers mastership first')
    .argument('[others...]', 'members that leave in the same step, such as a witness')
    .option('--yes', 'do not ask, even if the feature level can then rise')
    .action(async (id: string, others: string[], _flags: ChangeFlags, command: Command) =>
      (await import('./members.ts')).removeMembers([id, ...others], command.optsWithGlobals<ChangeFlags>()),
    );
  change('promote', '<id>', 'id of the learner', 'give a learner a vote as soon as it has caught up').action(
    async (id: string, _flags: ChangeFlags, command: Command) =>
      (await import('./members.ts')).promoteMember(id, command.optsWithGlobals<ChangeFlags>()),
  );
  withAdmin(program.command('transfer').description('transfer mastership to another node'))
    .argument('[node]', 'id of the node (default: the one with the most complete log)')
    .action(async (to: string | undefined, flags: ChangeFlags) =>
      (await import('./members.ts')).transferLeadership(to, flags),
    );
  addStandbyCommands(program, members);
  program
    .command('recover')
    .description(
      'after the permanent loss of a majority, turn the data of a stopped node into a broker with a single member',
    )
    .argument('<data>', 'data directory of the stopped node')
    .option('--sole-member', 'required: confirms that the node becomes the only member')
    .option('--yes', 'make the change; without this option, only describe its effects')
    .option('--partial', 'discard damaged data, as `repair` does, instead of refusing it')
    .action(async (data: string, flags: RecoverFlags) => (await import('../recover.ts')).recover(data, flags));
}

const branchCommands = [
  ['commit', 'commit a prepared branch in place of its transaction manager'],
  ['rollback', 'roll a prepared branch back in place of its transaction manager'],
  ['forget', 'remove a branch that an operator has decided, if its transaction manager will never ask'],
] as const;

function addBranchCommands(program: Command): void {
  const branches = addJsonCommand(program, 'xa', 'list the unfinished XA branches, or decide one').action(
    async (flags: StatusFlags) => (await import('./branches.ts')).showBranches(flags),
  );
  for (const [name, description] of branchCommands) {
    branches
      .command(name)
      .description(description)
      .argument('<id>', 'id of the branch, as shown by `lockstep xa`')
      .action(async (id: string, _flags: StatusFlags, command: Command) =>
        (await import('./branches.ts')).decideBranch(name, id, command.optsWithGlobals<StatusFlags>()),
      );
  }
}

/** Adds commands that operate on a running broker as a whole. */
export function addOperatingCommands(program: Command): void {
  addJsonCommand(program, 'backup', 'save the state of a running broker, with all messages, in a file')
    .argument('<file>', 'the new file, which `lockstep restore` reads; - for standard output')
    .action(async (file: string, flags: AdminFlags) => (await import('./backup.ts')).backup(file, flags));
  withAdmin(program.command('collect').description('collect diagnostic data of a node in an archive, without secrets'))
    .argument('<file>', 'the new archive (.tar.gz); - for standard output')
    .option('--seconds <n>', 'duration of the CPU profile', '5')
    .option('--json', 'print one line of JSON')
    .action(async (file: string, flags: CollectFlags) => (await import('./collect.ts')).collect(file, flags));
  const clocks = addJsonCommand(
    program,
    'clocks',
    "show the nodes' clocks and the broker's time, or correct the broker's time",
  ).action(async (flags: ClockFlags) => (await import('./lists.ts')).clocks(flags));
  clocks
    .command('set')
    .description("set the broker's time to the clock of the master, at once")
    .option('--force', 'move the time forward even if messages have a time to live, and may expire')
    .action(async (_flags: ClockFlags, command: Command) =>
      (await import('./lists.ts')).setTime(command.optsWithGlobals<ClockFlags>()),
    );
  const jobs = addJsonCommand(
    program,
    'jobs',
    'list the schedules, which send a message repeatedly or later, or remove one',
  ).action(async (flags: StatusFlags) => (await import('./lists.ts')).jobs(flags));
  jobs
    .command('remove')
    .description('remove a schedule, so that it sends no more messages')
    .argument('<id>', 'id of the schedule, as shown by `lockstep jobs`')
    .action(async (id: string, _flags: StatusFlags, command: Command) =>
      (await import('./lists.ts')).removeJob(id, command.optsWithGlobals<StatusFlags>()),
    );
  addBranchCommands(program);
  program
    .command('completion')
    .description('print a script with which a shell completes commands and options')
    .argument('<shell>', 'bash')
    .addHelpText('after', '\nIn ~/.bashrc: source <(lockstep completion bash)')
    .action(async (shell: string) => (await import('../help.ts')).completion(shell, program));
}
