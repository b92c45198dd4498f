import type { Command } from 'commander';

import { withAdmin } from './admin-options.ts';
import type { QueueAdminFlags, DeleteFlags, MoveFlags } from './queue-admin.ts';
import type { StatusFlags } from './show-node-status.ts';

const QUEUE = 'NAME or /queue/NAME';
const QUEUE_OR_LINK = '/queue/NAME, or a link as shown by `lockstep links`; any other NAME is a queue';

function withAdminAndJson(command: Command): Command {
  return withAdmin(command).option('--json', 'print one line of JSON');
}

function addClientCommands(program: Command): void {
  withAdminAndJson(
    program.command('alarms').description('show the problems that the nodes report, with their remedies'),
  )
    .option('--watch', 'refresh every second')
    .action(async (flags: StatusFlags) => (await import('./clients.ts')).showAlarms(flags));
  withAdminAndJson(program.command('topics').description('show the topics that have subscribers'))
    .option('--watch', 'refresh every second')
    .action(async (flags: StatusFlags) => (await import('./clients.ts')).topics(flags));
  withAdminAndJson(program.command('consumers').description('show the subscriptions on all nodes'))
    .option('--watch', 'refresh every second')
    .action(async (flags: StatusFlags) => (await import('./clients.ts')).consumers(flags));
  const connections = withAdminAndJson(
    program.command('connections').description('show the client connections on all nodes, or close one'),
  )
    .option('--watch', 'refresh every second')
    .action(async (flags: StatusFlags) => (await import('./clients.ts')).connections(flags));
  connections
    .command('close')
    .description('close a connection; its unacknowledged messages go to other consumers')
    .argument('<id>', 'session of the connection, as shown by `lockstep connections` and in CONNECTED')
    .action(async (id: string, _flags: StatusFlags, command: Command) =>
      (await import('./clients.ts')).closeConnection(id, command.optsWithGlobals<StatusFlags>()),
    );
}

async function pauseOrResume(name: string, on: boolean, flags: QueueAdminFlags): Promise<void> {
  const links = await import('./links.ts');
  if (await links.isLink(name, flags)) return links.controlLink(on ? 'pause' : 'resume', name, flags);
  return (await import('./queue-admin.ts')).pauseQueue(name, on, flags);
}

function addLinkCommands(program: Command): void {
  const links = withAdminAndJson(
    program.command('links').description('show the links to other brokers, and what waits for brokers that are away'),
  )
    .option('--watch', 'refresh every second')
    .action(async (flags: StatusFlags) => (await import('./links.ts')).links(flags));
  links
    .command('release')
    .description(
      'return messages that wait for a permanently lost broker to their queues; if it received them, they are delivered twice',
    )
    .argument('<link>', 'name of the link, as shown by `lockstep links`')
    .action(async (link: string, _flags: QueueAdminFlags, command: Command) =>
      (await import('./links.ts')).controlLink('release', link, command.optsWithGlobals<QueueAdminFlags>()),
    );
  links
    .command('discard')
    .description('delete the messages of topics that wait for a permanently lost broker, and end its subscriptions')
    .argument('<broker>', 'id of the broker, as shown by `lockstep links`')
    .action(async (broker: string, _flags: QueueAdminFlags, command: Command) =>
      (await import('./links.ts')).discardBacklog(broker, command.optsWithGlobals<QueueAdminFlags>()),
    );
}

/** Adds commands that show queues, clients and links, and operate on them. */
export function addQueueCommands(program: Command): void {
  withAdminAndJson(program.command('queues').description('show the queues and the number of their messages'))
    .argument('[queue]', 'show only this queue, with its policy')
    .option('--watch', 'refresh every second')
    .action(async (queue: string | undefined, flags: StatusFlags) =>
      (await import('./queue-admin.ts')).queues(queue, flags),
    );
  addClientCommands(program);
  addLinkCommands(program);
  withAdminAndJson(program.command('purge').description('delete the messages of a queue, except unacknowledged ones'))
    .argument('<queue>', QUEUE)
    .action(async (queue: string, flags: QueueAdminFlags) =>
      (await import('./queue-admin.ts')).purgeQueue(queue, flags),
    );
  withAdminAndJson(program.command('move').description('move messages to another queue, except unacknowledged ones'))
    .argument('<queue>', QUEUE)
    .argument('<to>', 'the target queue')
    .option('--selector <selector>', 'move only messages that match, as in SUBSCRIBE')
    .option('--count <n>', 'move at most this many messages, the oldest first')
    .action(async (queue: string, to: string, flags: MoveFlags) =>
      (await import('./queue-admin.ts')).moveMessages(queue, to, flags),
    );
  withAdminAndJson(program.command('retry').description('return dead letters to their original queues'))
    .argument('[queue]', 'only dead letters that came from this queue, or are in it')
    .action(async (queue: string | undefined, flags: QueueAdminFlags) =>
      (await import('./queue-admin.ts')).retryDeadLetters(queue, flags),
    );
  withAdminAndJson(
    program
      .command('pause')
      .description('stop deliveries from a queue or over a link; consumers keep their unacknowledged messages'),
  )
    .argument('<queue|link>', QUEUE_OR_LINK)
    .action(async (name: string, flags: QueueAdminFlags) => pauseOrResume(name, true, flags));
  withAdminAndJson(program.command('resume').description('resume a paused queue or link'))
    .argument('<queue|link>', QUEUE_OR_LINK)
    .action(async (name: string, flags: QueueAdminFlags) => pauseOrResume(name, false, flags));
  withAdminAndJson(program.command('delete').description('delete a queue with all its messages'))
    .argument('<queue>', QUEUE)
    .option('--force', 'delete it even if it has consumers, with their unacknowledged messages')
    .action(async (queue: string, flags: DeleteFlags) => (await import('./queue-admin.ts')).deleteQueue(queue, flags));
}
