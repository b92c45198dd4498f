import type { Command } from 'commander';

/** Adds the options of commands that use the admin port of a node: see `AdminFlags`. */
export function withAdmin(command: Command): Command {
  return command
    .option('--admin <url>', 'admin port of any node (LOCKSTEP_ADMIN_URL; default: http://127.0.0.1:8161)')
    .option('--host <name>', 'virtual host (default: /)')
    .option('--login <name>', 'user, if the broker has users and the URL names none (LOCKSTEP_LOGIN)')
    .option('--passcode-file <file>', 'file with the passcode (LOCKSTEP_PASSCODE contains the passcode itself)')
    .option('--ca <file>', 'PEM file with the trusted authorities of an admin port with HTTPS');
}

/** Adds a command that uses the admin port, and can print its answer as JSON. */
export function addJsonCommand(program: Command, name: string, description: string): Command {
  return withAdmin(program.command(name).description(description)).option('--json', 'print one line of JSON');
}

/** Like `addJsonCommand`, for a command that only reads and can repeat that. */
export function addWatchCommand(program: Command, name: string, description: string): Command {
  return addJsonCommand(program, name, description).option('--watch', 'refresh every second');
}
